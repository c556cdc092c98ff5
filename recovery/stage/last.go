package stage

import "slices"

// ReturnLast keeps some organizations out of the filled stages from an index on, until a stage is for all callers. A
// stage that names its organizations, API keys or users keeps them, so a plan can still choose another order.
func (s *Stages) ReturnLast(from int, orgs []string) {
	waiting := slices.Clone(orgs)
	for i := range s.Steps {
		x := &s.Steps[i]
		scope := x.Scope()
		namesCallers := len(scope.Orgs)+len(scope.Keys)+len(scope.Users) > 0
		if scope.All && *x.Share == 1 {
			waiting = nil
		}
		waiting = slices.DeleteFunc(waiting, func(org string) bool { return slices.Contains(scope.Orgs, org) })
		if i < from {
			continue
		}
		x.ExceptOrgs = nil
		if len(waiting) > 0 && !namesCallers {
			x.ExceptOrgs = slices.Clone(waiting)
		}
	}
}
