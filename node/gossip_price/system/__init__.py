"""Access to users' files, certificate authorities, installed extras, logs, output and signals."""
