package preview

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"andon/api"
	"andon/correction"
	"andon/internal/control/core"
	"andon/internal/control/platform/fleet"
	"andon/internal/control/platform/registry"
	"andon/internal/control/state"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// A gateway ends a script that names a disabled tool, but a script can compute the name. Only the agent's hooks see
// that call. This file keeps track of the corrections whose callers run scripts without hooks. The facts are in the
// gateways' records, so a new leader only has to ask again.

const (
	scriptsTick  = 250 * time.Millisecond
	scriptsEvery = 5 * time.Second

	// scriptsWithin is how long a missing answer makes the verdict pending.
	scriptsWithin = 30 * time.Second
)

const unhookedText = "Agents in this correction's scope recently offered the tool exec, which runs scripts, and their sessions sent no hooks. " +
	"Andon ends a script that names a disabled tool, but a script can compute the name. " +
	"To close the gap, set gateway.hooks.agents and install Andon's hooks in Codex."

// scriptFinding is what gateways have said about the scripts in one correction's scope.
type scriptFinding struct {
	isUnhooked bool
	isComplete bool            // all gateways have answered once
	uses       []order.ToolUse // see tooluses.go
}

// scriptFindings has a finding for each correction that has not ended and needs one.
type scriptFindings struct {
	mu   sync.Mutex // taken after the core's lock
	byID map[string]scriptFinding
}

func (f *scriptFindings) get(id string) (scriptFinding, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	finding, ok := f.byID[id]
	return finding, ok
}

func (f *scriptFindings) put(id string, finding scriptFinding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.byID == nil {
		f.byID = map[string]scriptFinding{}
	}
	f.byID[id] = finding
}

func (f *scriptFindings) forgetEnded(s *state.State) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.byID, func(id string, _ scriptFinding) bool {
		r := s.Correction(id)
		return r == nil || r.EndRecorded()
	})
}

// AddScriptDoubts adds the reasons why a script or an agent may still use what a correction disables. The caller holds
// the core's lock.
func (c *Service) AddScriptDoubts(s *state.State, found *fleet.Findings, r *state.Record, enforcing []*registry.Point) {
	if c.Cfg.Bus == nil || len(enforcing) == 0 || !c.needsFinding(&r.Correction) {
		return
	}
	finding, isAsked := c.scripts.get(r.ID)
	for _, doubt := range c.listUseDoubts(s, &r.Correction, finding.uses) {
		found.Add(doubt.Code, doubt.Text, doubt.Action)
	}
	switch {
	case finding.isUnhooked:
		found.Add(api.DoubtUnhookedScripts, unhookedText, words.PrintHooks.New().Operand("agent", "codex").Flag("url", "ADDRESS"))
	case finding.isComplete:
	case c.Cfg.Now().Sub(c.fleet.FindLastChange(nil, r)) < scriptsWithin:
		found.MarkPending()
	case isAsked:
		found.Add(api.DoubtNotProbed, "A gateway has not said whether agents in this correction's scope run scripts "+
			"or other tools that can evade it. Check the gateways' connections.", words.ListGateways.With())
	}
}

// WarnOfScripts returns the doubts about scripts as warnings, so that a command can print them at once. id is empty for
// a correction that does not exist yet. The caller must not hold the core's lock.
func (c *Service) WarnOfScripts(ctx context.Context, cor *correction.Correction, id string) (out []api.Warning) {
	if c.Cfg.Bus == nil || !core.Read(c.Core, func(*state.State) bool { return c.needsFinding(cor) }) {
		return nil
	}
	asked := *cor
	asked.ID = id
	finding := c.checkScripts(ctx, []*correction.Correction{&asked})[0]
	if finding.isUnhooked {
		out = append(out, api.Warning{Code: string(api.DoubtUnhookedScripts), Field: "params.disable", Detail: unhookedText})
	}
	for _, doubt := range core.Read(c.Core, func(s *state.State) []api.Doubt { return c.listUseDoubts(s, &asked, finding.uses) }) {
		out = append(out, api.Warning{Code: string(doubt.Code), Field: "params.disable", Detail: doubt.Text})
	}
	return out
}

// ExplainUnofferedTools adds to the warnings about unknown tools that scripts may be the reason, if there is a warning
// from WarnOfScripts.
func ExplainUnofferedTools(warnings []api.Warning) {
	if !slices.ContainsFunc(warnings, func(w api.Warning) bool { return w.Code == string(api.DoubtUnhookedScripts) }) {
		return
	}
	for i, w := range warnings {
		if w.Code == "unknown_tool" && strings.HasPrefix(w.Field, "params.disable") {
			warnings[i].Detail += " It may still be correct, because requests do not list the tools that only scripts call."
		}
	}
}

// watchScripts keeps the findings current until the control plane stops.
func (c *Service) watchScripts(ctx context.Context) {
	if c.Cfg.Bus == nil {
		return
	}
	var revision uint64
	var refreshed time.Time
	core.Every(ctx, scriptsTick, func(ctx context.Context) {
		isRefresh := time.Since(refreshed) >= scriptsEvery
		var due []*correction.Correction
		c.View(func(s *state.State) {
			if isRefresh || s.Revision != revision {
				revision = s.Revision
				due = c.listDueCorrections(s, isRefresh)
			}
		})
		if len(due) > 0 {
			c.Priority.Yield(ctx)
			c.checkScripts(ctx, due)
		}
		if isRefresh {
			refreshed = time.Now()
		}
	})
}

// listDueCorrections returns the corrections that need a finding: all of them, or those without a finding.
func (c *Service) listDueCorrections(s *state.State, all bool) (due []*correction.Correction) {
	c.scripts.forgetEnded(s)
	for _, r := range s.Unended {
		if !r.Params.Disables() {
			continue
		}
		_, isAsked := c.scripts.get(r.ID)
		if (all || !isAsked) && c.needsFinding(&r.Correction) {
			due = append(due, new(r.Correction))
		}
	}
	return due
}

// checkScripts asks the gateways about corrections, and keeps the findings of those that have an ID. Only an answer
// ends a doubt, so a gateway that is silent or has left cannot make a correction look verified.
func (c *Service) checkScripts(ctx context.Context, corrections []*correction.Correction) []scriptFinding {
	answered, isComplete := c.findUnhooked(ctx, corrections, c.listEnforcingGateways())
	findings := make([]scriptFinding, len(corrections))
	mayEnd := isComplete && !c.hasLostRecentRecords()
	for i, cor := range corrections {
		finding, _ := c.scripts.get(cor.ID)
		isOpen := cor.IsOpenToScripts()
		finding.isUnhooked = isOpen && answered[i].isUnhooked || finding.isUnhooked && !mayEnd
		if mayEnd {
			finding.uses = nil
		}
		finding.uses = slicesx.AppendUnique(slices.Clone(finding.uses), answered[i].uses...)
		finding.isComplete = finding.isComplete || isComplete
		if cor.ID != "" {
			c.scripts.put(cor.ID, finding)
		}
		findings[i] = finding
	}
	return findings
}

// hasLostRecentRecords reports whether recent records have left with a gateway or with its disk.
func (c *Service) hasLostRecentRecords() bool {
	recently := registry.Period{Since: c.Cfg.Now().Add(-order.ScriptsRecent)}
	return core.Read(c.Core, func(s *state.State) bool { return len(c.registry.ListLosses(s, registry.RequestRecords, recently)) > 0 })
}
