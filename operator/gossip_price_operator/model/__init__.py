"""The values, names and rules that the operator's other packages share."""
