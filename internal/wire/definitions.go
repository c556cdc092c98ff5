package wire

import "cmp"

// VisitTools calls visit with the position of each tool definition in the body. A tool without a name is named by its type.
func (e *Envelope) VisitTools(visit func(name string, at Region)) {
	for i := range e.parts {
		if p := &e.parts[i]; (p.kind == aTool || p.kind == aFixed) && p.at.Start < p.at.End {
			visit(cmp.Or(p.name, p.typ, "unnamed"), p.at)
		}
	}
}
