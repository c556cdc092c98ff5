package registry

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/state"
)

// NameModels replaces the model names in a correction by those that gateways decide by, and
// returns what it replaced. Unknown names are an error, or a stop with a typing error would
// be accepted and stop nothing. While no gateway is running, any name is accepted.
// It also limits a failover to the entries that it names.
func (c *Service) NameModels(cor *correction.Correction) (took []api.NamedModel, err error) {
	names, isLast := c.NamesForCommands()
	if len(names.Models) == 0 {
		return nil, nil
	}
	found := map[string][]correction.ModelName{}
	look := func(field, name string, also ...string) error {
		m, ok, err := names.Find(name)
		if spelled := names.sellers.FindSpellings(cor, name); !ok && strings.HasPrefix(field, "scope") && len(spelled) > 0 {
			for _, one := range spelled {
				took = append(took, api.NamedModel{Name: name, Model: one.Model})
			}
			return nil
		}
		if !ok && isLast || !ok && field != "fallback" && (c.isAbsentModel(name) || names.Catalog.IsOrigin(name, "") && !cor.IsFailover() && cor.Params.Pin == "") {
			m = correction.ModelName{Model: name}
		} else if !ok && field == "fallback" && cor.IsFailover() {
			return names.reportUnknown(field, name, cor.Scope.Models, also)
		} else if !ok {
			return names.Unknown(field, name, also...)
		}
		if p, is := err.(*api.Problem); is {
			p.Field = field
			return p
		}
		all := names.eachVersion(m)
		if _, again := found[name]; !again && name != m.Model {
			for _, one := range all {
				took = append(took, api.NamedModel{Name: name, Model: one.Model, Version: one.Version})
			}
		}
		found[name] = all
		return nil
	}
	for i, name := range cor.Scope.Models {
		if err := look(fmt.Sprintf("scope.models[%d]", i), name); err != nil {
			return nil, err
		}
	}
	for at, s := range cor.Except.Alternatives() {
		for i, name := range s.Models {
			if err := look(fmt.Sprintf("except%s.models[%d]", at, i), name); err != nil {
				return nil, err
			}
		}
	}
	if f := cor.Fallback; f != "" && f != correction.NoFallback {
		if err := look("fallback", f, correction.NoFallback); err != nil {
			return nil, err
		}
		if m := found[f][0]; m.Version != "" {
			return nil, api.BadField("fallback", fmt.Sprintf("%s is a version of %s, but a fallback must be a model. Use the model's name.", strconv.Quote(api.Short(f)), m.Model), m.Model)
		}
	}
	find := func(name string) []correction.ModelName { return found[name] }
	if cor.IsFailover() {
		cor.Scope.OnlyNamed = names.namesOnlyEntries(cor.Scope, find)
	}
	typed := cor.Scope.Models
	names.sellers.NameModels(cor, find, names.aliases)
	names.keepOrigins(cor, typed, find)
	took = append(took, names.nameVersions(cor)...)
	if m, err := c.namePin(names, cor); err != nil {
		return nil, err
	} else if m.Version != "" {
		took = append(took, m)
	}
	if err := names.checkOwnFallback(cor); err != nil {
		return nil, err
	}
	took = append(took, names.widenStop(cor)...)
	took = append(took, names.listCoveredByOrigin(cor)...)
	if slices.Contains(cor.Scope.Models, cor.Fallback) && len(cor.Scope.Versions) == 0 {
		if cor.IsFailover() && len(cor.Scope.Models) == 1 {
			return nil, api.BadField("fallback", "A model cannot fail over to itself. Choose another model.")
		}
		return nil, api.BadField("fallback", strconv.Quote(cor.Fallback)+" cannot be the fallback, because this correction restricts it too. Choose another model.")
	}
	if base := names.fallsWith(cor); base != "" {
		relation := "derived from"
		if names.Models[cor.Fallback].SameAs != "" {
			relation = "the same model as"
		}
		return nil, api.BadField("fallback", fmt.Sprintf("%s cannot be the fallback, because it is %s %s and this correction restricts it too. Choose another model.", strconv.Quote(cor.Fallback), relation, base))
	}
	return took, nil
}

// fallsWith returns the model in a correction's scope from which its fallback is derived,
// so that the correction also affects the fallback. It returns "" if there is none, or if
// the fallback is excepted.
func (n *ModelNames) fallsWith(cor *correction.Correction) string {
	base := cmp.Or(n.Models[cor.Fallback].Base, n.Models[cor.Fallback].SameAs)
	if base == "" || cor.CoversOnlyNamedEntries() || len(cor.Scope.Versions) > 0 || !slices.Contains(cor.Scope.Models, base) || cor.Params.Pin != "" {
		return "" // a derived model is not a version of its base
	}
	for _, s := range cor.Except.Alternatives() {
		if slices.Contains(s.Models, cor.Fallback) {
			return ""
		}
	}
	return base
}

// ModelsHeld replaces the model names in an emergency order in the way that gateways which
// obey it have. sure is false while a gateway that may know one of the names has not
// reported yet after the start.
func (c *Service) ModelsHeld(cor *correction.Correction) (sure bool) {
	names := c.ModelNames()
	all := core.Read(c.Core, func(s *state.State) bool {
		return c.HaveAllReported(s) || !c.Cfg.Now().Before(c.Started.Add(c.Cfg.Lease+LeaseSlack))
	})
	sure = true
	names.sellers.NameModels(cor, func(name string) (out []correction.ModelName) {
		m, ok, err := names.Find(name)
		switch {
		case err != nil:
			for _, one := range names.means[m.Model] {
				out = append(out, one.ModelName)
			}
		case ok:
			out = append(out, names.eachVersion(m)...)
		default:
			for _, model := range names.others {
				out = append(out, correction.ModelName{Model: model, Version: name})
			}
			sure = sure && all
		}
		return out
	}, names.aliases)
	spared := cor.Except
	names.nameVersions(cor)
	cor.Except = spared // gateways use the versions in exceptions as written
	names.widenStop(cor)
	return sure
}

func (n *ModelNames) aliases(model string) []string { return n.Models[model].Aliases }
