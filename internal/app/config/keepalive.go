package config

const (
	keepAlivePath      = "gateway.keep_alive"
	earlyKeepAlivePath = "gateway.early_keep_alive"
)

// impliesEarlyKeepAlive reports whether early keep-alives are on only because keep_alive is given. Release 0.6 had no
// other way to turn them on, so its users rely on that.
func (c *Config) impliesEarlyKeepAlive() bool {
	return !c.Given(earlyKeepAlivePath) && c.Given(keepAlivePath) && c.Gateway.KeepAlive > 0
}

// completeEarlyKeepAlive stores the value that is in effect, so that the gateway, a reload and Print all see the same.
func (c *Config) completeEarlyKeepAlive() {
	if c.impliesEarlyKeepAlive() {
		c.Gateway.EarlyKeepAlive = true
	}
}

// warnOfEarlyKeepAlive warns if early keep-alives are on although nobody asked for them, or the reverse.
func (k *checker) warnOfEarlyKeepAlive() {
	g := &k.c.Gateway
	switch {
	case g.Observes(): // Such a gateway sends no keep-alives at all.
	case k.c.impliesEarlyKeepAlive(): // In release 0.5, the same file kept a late error's status.
		k.fail(keepAlivePath, "this setting also turns on early keep-alives, so a provider's late error reaches a streaming caller "+
			"as an event with status 200, which SDKs do not retry. Set "+earlyKeepAlivePath+" to false to keep the error's status, "+
			"or to true if your load balancer closes streams before the first token")
	case g.EarlyKeepAlive && g.KeepAlive == 0:
		k.fail(earlyKeepAlivePath, "this setting has no effect, because "+keepAlivePath+" is 0, which turns off all keep-alives. "+
			"Set "+keepAlivePath+" to an interval such as 15s, or remove this setting")
	}
}
