package callers

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/entry"
	"andon/internal/control/execution/namedlist"
	"andon/internal/control/state"
	"andon/internal/ops"
)

func (c *Service) appRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListApps, c.listApps),
		core.HandleBody(ops.RegisterApp, c.registerApp),
		core.Handle(ops.RemoveApp, c.removeApp),
	}
}

// maxApps is how many applications can be registered.
const maxApps = 10_000

func (c *Service) listApps(cl *core.Call) (api.AppList, error) {
	var list api.AppList
	c.View(func(s *state.State) {
		list = api.AppList{Apps: []api.App{}}
		for _, a := range s.Apps {
			list.Apps = append(list.Apps, appViewOf(s, a))
		}
	})
	slices.SortFunc(list.Apps, func(a, b api.App) int { return strings.Compare(a.Name, b.Name) })
	return list, nil
}

func appViewOf(s *state.State, a *state.AppRecord) api.App {
	v := api.App{Name: a.Name, UseCases: a.UseCases, RegisteredAt: a.At, RegisteredBy: a.By}
	v.Keys = countAppKeys(s, a.Name)
	return v
}

// registerApp registers an application.
func (c *Service) registerApp(cl *core.Call, spec api.NewApp) (api.App, error) {
	name := cl.R.PathValue("name")
	if err := api.CheckLine("name", name, MaxKeyText-len(state.AppAttribute)); err != nil {
		return api.App{}, err
	}
	if err := api.ReasonGiven(spec.Reason); err != nil {
		return api.App{}, err
	}
	if len(spec.UseCases) == 0 {
		return api.App{}, api.BadField("use_cases", "The application needs at least one use case.")
	}
	checked, err := newKeyKey(api.NewKey{Org: "-", UseCases: spec.UseCases}, c.Cfg.Now())
	if err != nil {
		return api.App{}, err
	}
	what := appWhat{Put: &entry.AppBody{Name: name, UseCases: checked.UseCases, Reason: spec.Reason}}
	if err := c.changeApp(cl, name, spec.Reason, what); err != nil {
		return api.App{}, err
	}
	v := core.Read(c.Core, func(s *state.State) api.App {
		return appViewOf(s, s.Apps[name])
	})
	return v, nil
}

// removeApp removes the registration of an application. Its keys stay.
func (c *Service) removeApp(cl *core.Call) (ops.None, error) {
	name := cl.R.PathValue("name")
	reason := cl.R.URL.Query().Get("reason")
	if err := api.ReasonGiven(reason); err != nil {
		return ops.None{}, err
	}
	if err := c.changeApp(cl, name, reason, appWhat{Remove: &entry.RemovedAppBody{Name: name, Reason: reason}}); err != nil {
		return ops.None{}, err
	}
	return ops.None{}, nil
}

// appWhat is a change of an application. Exactly one field is set.
type appWhat struct {
	Put    *entry.AppBody        `json:"put,omitempty"`
	Remove *entry.RemovedAppBody `json:"remove,omitempty"`
}

// changeApp registers an application or removes its registration. If that could let calls
// through which a correction refuses by their use case, it needs the same approvals as a
// lift.
func (c *Service) changeApp(cl *core.Call, name, reason string, what appWhat) error {
	id := ""
	_, err := c.Execute(cl.R.Context(), cl.Op.ID, func(s *state.State, now time.Time) (drafts []core.Draft, err error) {
		id = ""
		rs := appLoosens(s, name, what.Put)
		if len(rs) == 0 {
			return draftApp(s, what)
		}
		drafts, id, err = c.DraftAct(s, cl.Op, core.Wanted{Questions: namedlist.Loosening(s, rs), Do: "app", Subject: "application " + name,
			Says: "change the use cases of application " + api.Short(name) + ", which affects the requests that correction " + rs[0].ID + " applies to", What: what, Reason: reason}, now)
		return drafts, err
	})
	if err == nil && id != "" {
		return &core.PendingError{ID: id}
	}
	return err
}

// doApp carries out an approved change.
func (c *Service) doApp(s *state.State, _ *state.Operator, b appWhat, _ time.Time) ([]core.Draft, error) {
	return draftApp(s, b)
}

func draftApp(s *state.State, what appWhat) ([]core.Draft, error) {
	if what.Put == nil {
		if s.Apps[what.Remove.Name] == nil {
			return nil, reportMissing("Application", what.Remove.Name, "andon callers apps list")
		}
		return []core.Draft{{Kind: entry.TypeAppRemoved, Body: *what.Remove}}, nil
	}
	name := what.Put.Name
	if s.Apps[name] == nil && len(s.Apps) >= maxApps {
		return nil, api.NewProblem("too_many_apps", "You can register at most "+strconv.Itoa(maxApps)+" applications. Delete one that you no longer need.")
	}
	more := countAppKeys(s, name) * state.EncodedSize(what.Put.UseCases)
	return []core.Draft{{Kind: entry.TypeApp, Body: *what.Put}}, namedlist.CheckOrderSize(s, more)
}

// appLoosens returns the corrections in force that could let a call through after a change
// of an application; next is nil if it is removed.
func appLoosens(s *state.State, name string, next *entry.AppBody) (out []*state.Record) {
	var was, is []string
	if old := s.Apps[name]; old != nil {
		was = old.UseCases
	}
	if next != nil {
		is = next.UseCases
	}
	misses := func(a, b []string) bool {
		return slices.ContainsFunc(a, func(u string) bool { return !slices.Contains(b, u) })
	}
	less, more := misses(was, is), misses(is, was)
	if !less && !more || countAppKeys(s, name) == 0 {
		return nil
	}
	for _, r := range s.Unended {
		sc := &r.Scope
		named, only := len(sc.UseCases) > 0, r.Action() == correction.ActionAllowOnly
		told := strings.Contains(sc.When, "use_cases")
		holds := named && !only || r.Params.UseCase != ""
		spares := named && only
		for _, ex := range r.Except.Alternatives() {
			told = told || strings.Contains(ex.When, "use_cases")
			spares = spares || len(ex.UseCases) > 0
		}
		if told || less && holds || more && spares {
			out = append(out, r)
		}
	}
	return out
}

// unlinkWhat is the payload of a removed link.
type unlinkWhat struct {
	ID   string     `json:"id"`
	Link api.Unlink `json:"link"`
}

func (c *Service) doUnlink(s *state.State, op *state.Operator, b unlinkWhat, _ time.Time) ([]core.Draft, error) {
	return c.draftUnlink(s, b.ID, b.Link)
}

// countAppKeys returns how many unrevoked API keys belong to an application.
func countAppKeys(s *state.State, name string) int {
	return s.KeyIndex.CountUnrevoked(state.KeyAttribute, state.AppAttribute+name)
}
