package correction

// Class returns the kind with its main parameter, such as stop.L3, access.block, rate.requests,
// use.declared or capability.filter. Times to effect are measured by class.
func (c *Correction) Class() string {
	p := &c.Params
	what := ""
	switch c.Kind {
	case Stop:
		what = p.Level
	case Access:
		what = p.Mode
	case Rate:
		what = p.Metric
	case Use:
		if what = "declared"; p.Action == acknowledge {
			what = p.Action
		} else if p.Basis != "" {
			what = p.Basis
		}
	case Capability:
		what = c.Command()
	}
	return string(c.Kind) + "." + what
}
