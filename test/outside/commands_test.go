//go:build slow

package outside

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"
)

// waitForGateways makes a command return only when the gateways have confirmed it. A gateway that is cut off would
// hold up every command, so the wait is short then.
func (p *player) waitForGateways() string {
	if p.in.isPartitioned() {
		return "?wait=50ms"
	}
	return "?wait=30s"
}

// describeScope returns a correction's scope as fields of the API request, and as flags.
func (p *player) describeScope(c *correction) (fields object, flags []string) {
	scope := object{}
	fields = object{"scope": scope}
	add := func(dimension, flag string, values ...string) {
		scope[dimension] = values
		flags = append(flags, flag, strings.Join(values, ","))
	}
	if c.model != "" {
		add("models", "--model", c.model)
	}
	var orgs, users, keys []string
	for _, i := range c.shape.callers {
		orgs = append(orgs, p.callers[i].org)
		users = append(users, p.callers[i].user)
		keys = append(keys, p.callers[i].keyID)
	}
	switch c.shape.dimension {
	case "orgs":
		add("orgs", "--org", slices.Compact(orgs)...)
	case "users":
		add("users", "--user", users...)
	case "keys":
		add("keys", "--key-id", keys...)
	}
	if c.includesUnknown {
		scope["unknown"] = "include"
		flags = append(flags, "--unknown", "include")
	}
	if c.shape.exempt {
		fields["except"] = object{"users": list{p.callers[1].user}}
		flags = append(flags, "--except", "user="+p.callers[1].user)
	}
	return fields, flags
}

// previewAndApply applies a correction. If the warm-up is all that the gateways have recorded of this history, it
// previews the correction first, and afterwards repeats the warm-up.
func (p *player) previewAndApply(plan *correctionPlan) error {
	c := &correction{correctionPlan: plan, others: &p.corrections}
	if plan.shape.model {
		c.model = p.large
	} else if plan.shape.small {
		c.model = p.small
	}
	fields, flags := p.describeScope(c)
	if plan.action.emergency {
		return p.sendEmergencyOrder(c, flags)
	}
	for name, value := range plan.action.fields {
		fields[name] = verbatim(strings.ReplaceAll(encode(value), "MODEL", p.large))
	}
	fields["reason"] = "test"
	command := "andon " + strings.ReplaceAll(plan.action.command, "MODEL", p.large) + " " + strings.Join(flags, " ")

	trial := &previewTrial{correction: c}
	previews := len(p.corrections) == 0 && len(p.exchanges) == len(p.warmedUp) && slices.Equal(p.warmedUpOn, p.in.gateways) && !p.in.isPartitioned()
	if previews {
		if err := p.in.operator.call("POST", "/corrections/preview", fields, &trial.preview); err != nil {
			return err
		}
		p.note("%s --preview   # %+v", command, trial.preview)
	}
	if plan.expires { // On a busy machine, a preview can take longer than the lifetime.
		fields["for"] = lifetime.String()
		command += " --for " + lifetime.String()
	}
	asked := time.Now()
	if err := p.apply(c, command, fields); err != nil || !previews {
		return err
	}
	before, err := p.probeAndLook()
	if err != nil {
		return err
	}
	trial.repeated, err = p.send(p.warmedUp, before)
	if err == nil && p.hasSettled(before, p.last, asked) && trial.Coverage.Answered == len(p.in.gateways) {
		p.previewed = trial
	}
	return err
}

func (p *player) apply(c *correction, command string, fields object) error {
	c.appliedAt = time.Now()
	created, err := p.sendCorrection(c, fields)
	if hasCode(err, "older_gateways") { // Andon asks first, because an endpoint would refuse requests instead.
		fields["accept_older"] = true
		command += " --yes"
		created, err = p.sendCorrection(c, fields)
	}
	if err != nil {
		return err
	}
	c.id = created.ID
	c.expiresAt = created.ExpiresAt
	p.note("%s --reason test   # %s", command, c.id)
	for _, earlier := range p.corrections {
		if earlier.id == c.id { // Andon has added nothing, because the earlier correction does as much.
			return nil
		}
		if c.replaces(earlier) && earlier.liftedAt.IsZero() {
			earlier.liftedAt = c.appliedAt
		}
	}
	p.corrections = append(p.corrections, c)
	return nil
}

// sendCorrection sends the command that applies a correction. On a busy machine, the command can wait for longer than
// the correction's lifetime. Andon then refuses it, so it is sent again.
func (p *player) sendCorrection(c *correction, fields object) (created shownCorrection, err error) {
	for {
		sent := time.Now()
		err = p.in.operator.call("POST", "/corrections"+p.waitForGateways(), fields, &created)
		hasExpired := c.expires && hasCode(err, "invalid_field") && time.Since(sent) >= lifetime
		if !hasExpired || time.Since(c.appliedAt) > patience {
			return created, err
		}
	}
}

// replaces reports whether applying c ends an earlier correction. A pin replaces one with the same scope.
func (c *correction) replaces(earlier *correction) bool {
	isSamePin := c.action.name == "pin" && earlier.action == c.action
	return isSamePin && c.shape.exempt == earlier.shape.exempt && c.shape.dimension == earlier.shape.dimension &&
		slices.Equal(c.shape.callers, earlier.shape.callers) && (c.model == earlier.model || c.model == "" || earlier.model == "")
}

var emergencyIDPattern = regexp.MustCompile(`e-[0-9a-f]{16}`)

func (p *player) sendEmergencyOrder(c *correction, flags []string) error {
	file := fmt.Sprintf("order-%d-%d.json", p.number, len(p.corrections)+1)
	sign := slices.Concat(strings.Fields(c.action.command), flags, []string{"--key", "emergency.key", "--reason", "test", "-f", file})
	out, err := p.in.runCommand(sign...)
	if err != nil {
		return fmt.Errorf("cannot sign an emergency order: %w: %s", err, out)
	}
	c.id = emergencyIDPattern.FindString(out) + "-1"
	p.note("andon %s   # %s", strings.Join(sign, " "), c.id)
	var addresses []string
	for _, g := range p.in.gateways {
		addresses = append(addresses, "http://"+g.admin)
	}
	c.appliedAt = time.Now()
	out, err = p.in.runCommand("emergency", "send", file, "--to", strings.Join(addresses, ","))
	const notFullyEnforced = 4
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		c.claimedOn = slices.Clone(p.in.gateways)
		p.note("andon emergency send %s --to GATEWAYS   # exit code 0", file)
	case exited && exit.ExitCode() == notFullyEnforced:
		p.note("andon emergency send %s --to GATEWAYS   # exit code 4", file)
	default:
		return fmt.Errorf("cannot send an emergency order: %w: %s", err, out)
	}
	p.corrections = append(p.corrections, c)
	return nil
}

func (p *player) setOutages(outages map[string]int) {
	p.outages = outages
	p.outageForm = nil
	p.troubled = true
	p.withdrawnAt = time.Time{}
}

func (p *player) failLargeModel(*correction, []request) (bool, error) {
	p.setOutages(map[string]int{p.large: http.StatusServiceUnavailable})
	p.note("# The provider answers 503 for %s.", p.large)
	return true, nil
}

func (p *player) failAllModels(*correction, []request) (bool, error) {
	p.setOutages(map[string]int{p.large: http.StatusInternalServerError, p.small: http.StatusInternalServerError})
	p.note("# The provider answers 500 for both models.")
	return true, nil
}

// withdrawModel also sends enough requests for one gateway to notice.
func (p *player) withdrawModel(_ *correction, requests []request) (bool, error) {
	p.setOutages(map[string]int{p.large: http.StatusGone})
	p.note("# The provider answers 410 for %s.", p.large)
	before, err := p.look()
	if err != nil {
		return false, err
	}
	_, err = p.send(requests, before)
	p.withdrawnAt = time.Now()
	return true, err
}

func (p *player) recoverProvider(*correction, []request) (bool, error) {
	if p.outages == nil {
		return false, nil
	}
	p.setOutages(nil)
	p.note("# The provider serves both models again.")
	return true, nil
}

func (p *player) lift(c *correction, _ []request) (bool, error) {
	return p.sendLift(c, object{"reason": "test"}, "")
}

func (p *player) sendLift(c *correction, body object, flag string) (bool, error) {
	if !c.liftedAt.IsZero() {
		return false, nil
	}
	sent := time.Now()
	err := p.in.operator.call("POST", "/corrections/"+c.id+"/lift"+p.waitForGateways(), body, nil)
	if hasCode(err, "not_in_force") || c.action.emergency && hasCode(err, "not_found") {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	c.liftedAt = sent
	p.note("andon lift %s%s --reason test", c.id, flag)
	return true, nil
}

func (p *player) awaitExpiry(c *correction, _ []request) (bool, error) {
	p.sleep(time.Until(c.expiresAt.Add(1200 * time.Millisecond)))
	v, err := p.look()
	return err == nil && c.liftedAt.IsZero() && v[c].Status.Phase == "ended", err
}

// The gate of every stage in this test.
const (
	stageSamples      = 3
	stageErrorPercent = 5
	stageSoak         = time.Second
)

func (p *player) restoreInOneStage(c *correction, requests []request) (bool, error) {
	return p.restore(c, nil, func() error { return p.soak(c, requests) })
}

// restoreInTwoStages gives access back to the first caller, and only then to the others.
func (p *player) restoreInTwoStages(c *correction, requests []request) (bool, error) {
	other := requests[0]
	other.callerIndex = 2
	other.content = c.action.tempts
	other.dangerousCall = false
	return p.restore(c, object{"users": list{p.callers[0].user}}, func() error {
		if err := p.soak(c, append([]request{other}, requests...)); err != nil {
			return err
		}
		other.content = content{}
		return p.soak(c, slices.Repeat([]request{other}, stageSamples))
	})
}

func (p *player) restoreDuringOutage(c *correction, requests []request) (bool, error) {
	return p.restore(c, nil, func() error {
		p.failAllModels(c, nil)
		before, err := p.look()
		if err != nil {
			return err
		}
		if _, err := p.send(requests[:2], before); err != nil {
			return err
		}
		p.recoverProvider(c, nil)
		return p.soak(c, requests)
	})
}

// restore starts a restoration and plays its traffic. If first is given, those callers get a stage of their own.
func (p *player) restore(c *correction, first object, playTraffic func() error) (bool, error) {
	busy := slices.ContainsFunc(p.corrections, func(other *correction) bool { return other.restorationID != "" })
	if busy || !c.liftedAt.IsZero() {
		return false, nil
	}
	gate := fmt.Sprintf("error_rate < %g", stageErrorPercent/100.0)
	steps := list{object{"share": 1, "soak": stageSoak.String(), "samples": stageSamples, "pass": gate}}
	stages := "100%"
	if first != nil {
		steps[0].(object)["who"] = first
		steps = append(steps, object{"share": 1})
		stages = "user=" + p.callers[0].user + ",100%"
	}
	sent := time.Now()
	var started shownRestoration
	err := p.in.operator.call("POST", "/restorations"+p.waitForGateways(), object{"corrections": list{c.id}, "reason": "test", "steps": steps}, &started)
	if hasCode(err, "not_in_force") {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	c.restoredAt = sent
	c.restorationID = started.ID
	p.note("andon restore %s --stages %s --soak %s --samples %d --pass '%s' --reason test   # %s", c.id, stages, stageSoak, stageSamples, gate, started.ID)
	return true, playTraffic()
}

// soak sends requests during a stage, and gives the stage time to pass.
func (p *player) soak(c *correction, requests []request) error {
	before, err := p.probeAndLook()
	if err != nil {
		return err
	}
	if _, err := p.send(requests, before); err != nil {
		return err
	}
	p.sleep(stageSoak + time.Second)
	v, err := p.look()
	if err == nil {
		p.note("andon restorations show %s   # %s at stage %d", c.restorationID, v[c].restoration.State, v[c].restoration.Step)
	}
	return err
}
