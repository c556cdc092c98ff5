package config

const (
	keepAlivePath      = "gateway.keep_alive"
	earlyKeepAlivePath = "gateway.early_keep_alive"
)

// warnOfEarlyKeepAlive warns if early keep-alives are turned on, but cannot be sent.
func (k *checker) warnOfEarlyKeepAlive() {
	g := &k.c.Gateway
	if g.EarlyKeepAlive && g.KeepAlive == 0 && !g.Observes() { // An observing gateway sends no keep-alives anyway.
		k.fail(earlyKeepAlivePath, "this setting has no effect, because "+keepAlivePath+" is 0, which turns off all keep-alives. "+
			"Set "+keepAlivePath+" to an interval such as 15s, or remove this setting")
	}
}
