package command

// SSHKeyMark precedes the last part of a Caller.Origin that derives from a login with an SSH key: a digest of that
// key. Nodes add it from format 10 on.
const SSHKeyMark = "+ssh-key:"
