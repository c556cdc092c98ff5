package callers

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/platform/registry"
	"andon/internal/domain/execution/sharedjob"
	"andon/internal/lib/bus"
	"andon/internal/ops"
	"andon/order"
)

func (c *Service) jobRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListWorks, c.listWorks),
	}
}

// worksTime bounds how long gateways may take to list their background jobs.
const worksTime = 2 * time.Second

func (c *Service) listWorks(cl *core.Call) (api.WorkList, error) {
	q := cl.R.URL.Query()
	ask := order.WorksAsk{
		Model:      q.Get("model"),
		State:      q.Get("state"),
		Kind:       q.Get("kind"),
		Org:        q.Get("org"),
		Correction: q.Get("correction"),
		Limit:      100,
	}
	for name, v := range q {
		if !slices.Contains([]string{"model", "state", "kind", "org", "correction", "limit"}, name) || len(v) > 1 {
			p := api.NewProblem("invalid_field", "A query parameter is unknown or repeated. Use model, state, kind, org, correction and limit, each at most once.")
			p.Field = api.Short(name)
			return api.WorkList{}, p
		}
		if err := api.CheckLine(name, v[0], 512); err != nil {
			return api.WorkList{}, err
		}
	}
	if states := []string{order.WorkRunning, order.WorkCancelling, order.WorkCancelled, order.WorkEnded, order.WorkKept}; ask.State != "" && !slices.Contains(states, ask.State) {
		return api.WorkList{}, api.BadField("state",
			strconv.Quote(api.Short(ask.State))+" is not a state of a background job.", states...).WithNear(ask.State)
	}
	if text := q.Get("limit"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 || n > order.MaxWorks {
			p := api.NewProblem("invalid_field", fmt.Sprintf("The limit must be a number from 1 to %d.", order.MaxWorks))
			p.Field = "limit"
			return api.WorkList{}, p
		}
		ask.Limit = n
	}
	ask.Model = c.registry.ModelNames().ModelMeant(ask.Model)
	list, err := c.findJobs(cl.R.Context(), &ask)
	if !core.MaySeeStoredIDs(cl.Op) {
		concealResponseIDs(list.Works)
	}
	return list, err
}

// concealResponseIDs shortens the IDs of stored responses, so that they tell jobs apart but open no conversation.
func concealResponseIDs(jobs []order.Work) {
	const shown = 6
	for i := range jobs {
		if job := &jobs[i]; job.Kind == sharedjob.Response || job.Kind == sharedjob.Background {
			job.ID = "…" + job.ID[len(job.ID)-min(shown, len(job.ID)/2):]
		}
	}
}

// findJobs joins the shared jobs with those that only a gateway knows.
func (c *Service) findJobs(ctx context.Context, ask *order.WorksAsk) (api.WorkList, error) {
	question := registry.Question{Subject: order.SubjectWorks, Body: ask, Within: worksTime}
	answers, err := registry.Ask[order.WorksAnswer](ctx, c.registry, question, nil)
	if err != nil {
		return api.WorkList{}, err
	}
	list := api.WorkList{Points: len(answers.Asked), Answered: len(answers.All), States: map[string]int{}, Stops: map[string]int{}, Works: []order.Work{}}
	for _, gap := range answers.Gaps {
		if gap.Kind == api.GapDisconnected {
			list.Disconnected = append(list.Disconnected, gap.Gateway)
		}
	}
	hasListedAll := map[string]bool{}
	for i, a := range answers.All {
		hasListedAll[answers.From[i]] = !a.OmitsShared
		if i == 0 || a.Revision < list.Revision {
			list.Revision = a.Revision
		}
		list.Total += a.Total
		for s, n := range a.States {
			list.States[s] += n
		}
		for s, n := range a.Stops {
			list.Stops[s] += n
		}
		list.Works = append(list.Works, a.Works...)
	}
	for keeper := range c.jobs.book.Summarize(c.Cfg.Now()).Keepers {
		if !hasListedAll[keeper] { // It may have left before it could decide its jobs.
			list.Revision = min(list.Revision, c.jobs.book.FindDecided(keeper))
		}
	}
	for _, j := range c.jobs.book.List(ask) {
		if hasListedAll[j.Keeper] {
			continue
		}
		list.Total++
		list.States[j.State]++
		if j.Stop != "" {
			list.Stops[j.Stop]++
		}
		list.Works = append(list.Works, j.Work)
	}
	slices.SortFunc(list.Works, func(a, b order.Work) int {
		if d := b.Created.Compare(a.Created); d != 0 {
			return d
		}
		return strings.Compare(a.ID, b.ID)
	})
	list.Works = list.Works[:min(len(list.Works), ask.Limit)]
	return list, nil
}

// WorksEvent reports changes of background jobs to watchers.
type WorksEvent struct {
	At   time.Time `json:"at"`
	Type string    `json:"type"`
	order.WorkChanges
}

// onWorks sends changes of background jobs to watchers.
func (c *Service) onWorks(m bus.Msg) {
	var w sharedjob.Changes
	if err := json.Unmarshal(m.Data, &w); err != nil || len(w.Works) > order.MaxWorks {
		c.Log.Warn("cannot read a gateway's update about background jobs", "error", err)
		return
	}
	if !c.Speaks(m, order.SubjectWorkChanged, w.Gateway) {
		return
	}
	c.Hub.Send(core.Message{Name: "works", Data: WorksEvent{c.Cfg.Now().UTC().Round(0), "works", w.WorkChanges}})
}
