package gateway

// A gateway in observe mode (gateway.mode) compiles every correction in shadow mode, so the stages record what it
// would have done. Beyond that, it ignores on_stale, answer_within and keep_alive, uses no fallback, and passes
// on what it does not know (passthrough.go).

// observeWithoutPolicy lets an observing gateway serve before its first policy arrives. With API keys it cannot,
// because the policy has the keys.
func (g *Gateway) observeWithoutPolicy() error {
	if !g.cfg.Observes() || g.cfg.Identity.Mode == "keys" || g.current.Load() != nil {
		return nil
	}
	rl, err := g.compiler.CompileProvisional()
	if err != nil {
		return err
	}
	g.current.Store(rl)
	return nil
}

// isStale reports whether models follow their on_stale setting at this time of the monotonic clock.
func (g *Gateway) isStale(mono int64) bool { return g.lease.Over(mono) && !g.cfg.Observes() }
