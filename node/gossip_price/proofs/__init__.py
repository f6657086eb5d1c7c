"""Reports, their proofs and trust in epochs: the rules that members share with verifiers."""
