package plan

import "andon/correction"

// checkDerivatives checks that gateways serve the derivatives of a model, and apply the model's corrections to them.
func (g *gate) checkDerivatives(i int) {
	m := &g.p.Models[i]
	for j, d := range m.Derivatives {
		subject := "derivative/" + d.Name
		path := ref("models", i, "derivatives") + index(j) + ".name"
		base := g.seen.findBase(d.Name)
		isServed := base != "" || g.served[d.Name] != nil || g.isReachedByHooks(m) || g.versioned(m.Name, d.Name)
		g.askWithCause(g.findModelCause(m.Name), ruleDerivative, subject, path, !isServed,
			"The plan lists %s as a derivative of %s, but no gateway serves it", d.Name, m.Name)
		isUnlinked := base != "" && base != m.Name && base != g.seen.findBase(m.Name)
		g.ask(ruleUnlinkedDerivative, subject, path, isUnlinked,
			"The plan lists %s as a derivative of %s, but a gateway serves it without that base, so a stop of %s does not reach it", d.Name, m.Name, m.Name)
	}
}

// findBase returns the model whose corrections apply to a name, or "" if no gateway is known to serve that name.
func (o *Observed) findBase(name string) string {
	meant, ok := correction.FindModel(name, func(name string) (isListed, isDerivative bool) {
		return o.Bases[name] != "", false
	})
	if !ok {
		return ""
	}
	return o.Bases[meant.Model]
}
