package casework

import (
	"net/http"
	"slices"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/control/core"
	"andon/control/fleet"
	"andon/incident"
	"andon/ledger"
)

// getSignals lists signals, newest first.
func (c *Service) getSignals(cl *core.Call) error {
	q := cl.Query()
	exercise := q.Get("exercise")
	model := c.fleet.ModelNames().ModelMeant(q.Get("model"))
	c.RLock()
	s := c.State
	b, r := s.Book(), fleet.ReaderOf(s, cl.Op)
	all := b.Signals()
	p, err := q.Page(len(all), func(i int) string { return all[i].ID })
	list := api.SignalList{Signals: []api.Signal{}}
	for i := len(all) - 1; i >= 0 && err == nil; i-- {
		x := all[i]
		if q.Has("type") && x.Type != q.Get("type") || q.Has("source") && x.Source != q.Get("source") || q.Has("case") && x.Case != q.Get("case") ||
			q.Has("model") && !slices.Contains(x.Subject.Models, model) || exercise != "" && x.Exercise != (exercise == "true") || !b.SeesSignal(r, x) {
			continue
		}
		list.Total++
		switch {
		case i >= p.Below:
		case len(list.Signals) < p.Limit:
			list.Signals = append(list.Signals, viewSignal(s, r, x))
		default:
			list.After = list.Signals[p.Limit-1].ID
		}
	}
	c.RUnlock()
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, list)
}

// getSignal returns a signal with its text and data, which are read from the ledger.
func (c *Service) getSignal(cl *core.Call) error {
	c.RLock()
	x, err := seenSignal(c.State, cl.Op, cl.R.PathValue("id"))
	var v api.Signal
	if err == nil {
		v = viewSignal(c.State, fleet.ReaderOf(c.State, cl.Op), x)
	}
	c.RUnlock()
	if err != nil {
		return err
	}
	err = c.Cfg.Log.Read(cl.R.Context(), v.Entry, v.Entry+1, func(e ledger.Entry) error {
		var b incident.SignalReceived
		err := json.Unmarshal(e.Body, &b)
		v.Text, v.Data, v.Amounts = b.Text, b.Data, b.Amounts
		return err
	})
	if err != nil {
		return err
	}
	return cl.Reply(http.StatusOK, v)
}
