package config

// BusClient says how the control plane and gateways connect to external NATS servers.
type BusClient struct {
	// A file with the CA certificates of your NATS servers. Setting it makes TLS mandatory. By default, Andon trusts
	// the system's CAs.
	CA string `yaml:"ca"`
	// A file with a client certificate. Set it, together with `key`, if the servers verify their clients.
	Cert string `yaml:"cert"`
	// A file with the private key of `cert`.
	Key string `yaml:"key"`
	// A NATS credentials file (`.creds`), for servers that authenticate users by JWT.
	Credentials string `yaml:"credentials"`
	// The name of a NATS user. Without `user` or `credentials`, Andon authenticates with `control.token`.
	User string `yaml:"user"`
	// The password of `user`.
	Password string `yaml:"password"`
}

func (k *checker) busClient() {
	const path = "control.bus_client"
	switch c := k.c.Control.BusClient; {
	case c == BusClient{}:
	case k.alone != "gateway" && k.c.Control.Bus == "embedded" && k.c.Gateway.Bus == "":
		k.fail(path, "these settings apply only to your own NATS servers. List the servers in control.bus, or remove the settings")
	case (c.Cert == "") != (c.Key == ""):
		k.fail(path+".cert", "TLS needs both a certificate and its private key. Set both cert and key, or neither")
	case (c.User == "") != (c.Password == ""):
		k.fail(path+".user", "a NATS user needs both a name and a password. Set both user and password, or neither")
	case c.User != "" && c.Credentials != "":
		k.fail(path+".credentials", "a credentials file cannot be combined with a password. Remove either credentials, or user and password")
	}
}
