package audit

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state"
	"andon/internal/lib/witness"
	"andon/internal/ops"
)

func (c *Service) witnessRoutes() []core.Route {
	return []core.Route{
		core.Handle(ops.ListWitnesses, c.listWitnesses),
		core.HandleRaw(ops.GetCheckpoint.Spec, c.getCheckpoint),
	}
}

// getCheckpoint returns the current checkpoint, or the newest with at least ?cosigned=N
// signatures in addition to the ledger's own, with all signatures.
func (c *Service) getCheckpoint(cl *core.Call) error {
	least := 0
	if text := cl.R.URL.Query().Get("cosigned"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 || n > 64 {
			return api.NewProblem("invalid_query", "The cosigned value "+strconv.Quote(api.Short(text))+" is not valid. Use a number of cosignatures from 0 to 64.")
		}
		least = n
	}
	now, err := c.Cfg.Log.Checkpoint(cl.R.Context())
	if err != nil {
		return cl.Raw(textPlain, nil, err)
	}
	kept, err := c.Cfg.Log.Cosignatures(cl.R.Context())
	if err != nil {
		return err
	}
	text, _, err := witness.Split(now)
	if err != nil {
		return err
	}
	for _, signed := range kept {
		by, _, err := cosigners(signed)
		if err == nil && len(by) >= least && (least > 0 || strings.HasPrefix(string(signed), text+"\n")) {
			return cl.Raw(textPlain, signed, nil)
		}
	}
	if least > 0 {
		return api.NewProblem("not_found", fmt.Sprintf("No checkpoint of the audit log has %d cosignatures. %s shows what each cosigner has signed.", least, ops.ListWitnesses.Spec.Pattern()))
	}
	return cl.Raw(textPlain, now, nil)
}

// cosigners returns who has signed a checkpoint in addition to the ledger itself.
func cosigners(signed []byte) (by []string, size uint64, err error) {
	text, lines, err := witness.Split(signed)
	if err != nil {
		return nil, 0, err
	}
	cp, err := witness.Parse(text)
	for _, l := range lines {
		if name := nameOf(l); name != "" && name != cp.Origin {
			by = append(by, name)
		}
	}
	return by, cp.Size, err
}

const shownCosigned = 10

// listWitnesses returns who has cosigned which size, and when.
func (c *Service) listWitnesses(cl *core.Call) (api.Witnesses, error) {
	v := api.Witnesses{Size: c.Cfg.Log.Size(), Witnesses: []api.LedgerWitness{}, Cosigned: []api.Cosigned{}, Forks: c.forkViews()}
	keys := core.Read(c.Core, func(s *state.State) map[string]string {
		return maps.Clone(s.Witness.Keys)
	})
	c.Seen.Mu.Lock()
	names := map[string]bool{}
	for name := range keys {
		names[name] = true
	}
	for name := range c.Seen.seen {
		names[name] = true
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		w := api.LedgerWitness{Name: name, Kind: "gateway", Key: keys[name]}
		if s := c.Seen.seen[name]; s != nil {
			w.Size = s.size
			w.At = s.at
			w.Heard = core.UTC(s.heard)
			w.Alarm = s.alarm()
		}
		v.Witnesses = append(v.Witnesses, w)
	}
	for _, name := range slices.Sorted(maps.Keys(c.Seen.outside)) {
		s := c.Seen.outside[name]
		v.Witnesses = append(v.Witnesses, api.LedgerWitness{
			Name:  name,
			Kind:  "outside",
			Key:   s.said.Key,
			Size:  s.size,
			At:    s.at,
			Heard: core.UTC(s.heard),
			Alarm: s.alarm(),
		})
	}
	c.Seen.Mu.Unlock()
	for i := range v.Witnesses {
		v.Witnesses[i].Behind = v.Size - min(v.Size, v.Witnesses[i].Size)
	}
	kept, err := c.Cfg.Log.Cosignatures(cl.R.Context())
	if err != nil {
		return api.Witnesses{}, err
	}
	for _, signed := range kept[:min(len(kept), shownCosigned)] {
		if by, size, err := cosigners(signed); err == nil {
			v.Cosigned = append(v.Cosigned, api.Cosigned{Size: size, By: by})
		}
	}
	return v, nil
}
