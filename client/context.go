package client

import (
	"context"

	"acquired/client/contextfile"
	pb "acquired/proto/acquired/v1"
	"acquired/proto/fault"
)

// Open connects to the cluster of a context of the command line. It is [LoadContext] followed by
// [Dial]: name is the name of a context or the path of its file, and empty means the current one.
// The caller closes the client.
func Open(ctx context.Context, name string) (*Client, error) {
	config, err := LoadContext(name)
	if err != nil {
		return nil, err
	}
	return Dial(ctx, config)
}

// LoadContext gives the Config of a context of the command line: a name that "acquired context
// list" has, or the path of a file. If it is empty, the variable ACQUIRED_CONTEXT says which
// context is meant, or else "acquired context use". It returns an Invalid fault if there is none
// or it is damaged.
//
// A token in ACQUIRED_AUTH_TOKEN replaces the context's credential, unless the program names a
// context that has one: that may belong to another cluster.
//
// The client reads the file again when it needs another certificate or token: one that is
// replaced there counts without a restart. It also has its certificate renewed, and remembers the
// members of the cluster. To call as somebody else than the context says, begin
// with its Config.Stranger.
func LoadContext(name string) (Config, error) {
	contexts, err := contextfile.Open()
	if err != nil {
		return Config{}, fault.Invalid.New("context: %v", err)
	}
	_, path, err := contexts.Locate(name)
	if err != nil {
		return Config{}, fault.Invalid.New("context: %v", err)
	}
	file, err := contextfile.Read(path)
	if err != nil {
		return Config{}, fault.Invalid.New("context: %v", err)
	}
	config := Config{Addresses: file.Addresses, Cluster: file.Cluster, CA: []byte(file.CA), MembersDir: contextfile.MembersDir()}
	if name == "" || file.Certificate+file.Token == "" {
		if config.Token, err = contextfile.TokenFromEnvironment(); err != nil {
			return Config{}, fault.Invalid.New("%v", err)
		}
	}
	switch {
	case config.Token != "": // from the environment
	case file.Certificate != "":
		config.RenewCertificate = true
		config.GetCertificate = func() (certificate, key []byte, err error) {
			file, err := contextfile.Read(path)
			return []byte(file.Certificate), []byte(file.Key), err
		}
	case file.Token != "":
		config.Renew = func(context.Context) (*pb.Credential, error) {
			file, err := contextfile.Read(path)
			return &pb.Credential{Token: file.Token}, err
		}
	}
	return config, nil
}

// Stranger gives the Config without who calls.
func (c Config) Stranger() Config {
	c.Certificate, c.Key, c.GetCertificate = nil, nil, nil
	c.SSHKey, c.Principal, c.Renew, c.Token, c.Name = nil, "", nil, "", ""
	return c
}
