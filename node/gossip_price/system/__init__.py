"""Access to users' files, certificate authorities, installed extras and logs."""
