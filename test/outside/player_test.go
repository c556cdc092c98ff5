//go:build slow

package outside

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"
)

// player plays one history on an installation, and keeps what it observes for the checker.
type player struct {
	history
	in     *installation
	number int
	counts *counter

	large, small string
	callers      []*caller
	outages      map[string]int
	outageForm   *outageForm
	drills       []*drill
	troubled     bool
	withdrawnAt  time.Time

	corrections []*correction
	exchanges   []*exchange
	last        view                   // the newest one
	probed      map[*correction]uint64 // the revisions that need no more probes
	warmedUp    []request
	warmedUpOn  []*gateway
	previewed   *previewTrial
	sharedKey   *sharedKeyStory // nil in random histories

	transcript []any // texts and exchanges
	err        error
}

// previewTrial is a preview, and the requests that it counted when they were sent again under the correction.
type previewTrial struct {
	preview
	correction *correction
	repeated   []*exchange
}

// activePlayers limits how many histories work at the same time, so that a step is quick even on a busy machine.
var activePlayers = make(chan struct{}, 12)

func newPlayer(h history, in *installation, number int, counts *counter) *player {
	return &player{history: h, in: in, number: number, counts: counts, large: fmt.Sprint("large", number), small: fmt.Sprint("small", number)}
}

// describeModels returns the configuration of the history's models.
func (p *player) describeModels() []object {
	large := object{"name": p.large, "version": p.large + currentVersion, "versions": list{object{"version": p.large + previousVersion}}, "fallback": p.small}
	small := object{"name": p.small, "version": p.small + currentVersion}
	if p.in.deployment.hasProxy() {
		large["upstream"] = p.largeAPI.wire
		small["upstream"] = p.smallAPI.wire
	}
	if p.failsOver {
		large["on_failing"] = "fallback"
		large["on_withdrawn"] = "fallback"
	}
	if p.priced && !p.pricedByFile {
		large["price"] = describeOwnPrice()
		small["price"] = large["price"]
	}
	return []object{large, small}
}

func (p *player) note(format string, values ...any) {
	p.transcript = append(p.transcript, fmt.Sprintf(format, values...))
}

// formatTranscript returns the history as commands, with everything else as comments.
func (p *player) formatTranscript() string {
	var text strings.Builder
	for _, model := range p.describeModels() {
		fmt.Fprintf(&text, "# model %s\n", encode(model))
	}
	if p.pricedByFile {
		text.WriteString("# The prices file has the prices of these models.\n")
	}
	for _, line := range p.transcript {
		if x, ok := line.(*exchange); ok {
			line = "# " + x.describeRequest() + "\n#     " + x.describeResult()
		}
		fmt.Fprintln(&text, line)
	}
	return text.String()
}

func (p *player) playPhase(phase int) {
	activePlayers <- struct{}{}
	defer func() { <-activePlayers }()
	if p.probesAgain || phase == 0 {
		p.probed = map[*correction]uint64{}
	}
	if phase == 0 {
		p.err = p.createCallers()
	}
	for _, s := range p.steps {
		if s.phase == phase && p.err == nil {
			p.err = s.play(p, s.requests)
		}
	}
	if p.err == nil {
		p.err = p.noteEndedCalls()
	}
}

// sleep lets other histories work meanwhile.
func (p *player) sleep(d time.Duration) {
	<-activePlayers
	time.Sleep(d)
	activePlayers <- struct{}{}
}

func (p *player) createCallers() error {
	for i, org := range []string{"acme", "acme", "globex"} {
		c := &caller{org: fmt.Sprint(org, "-", p.number), user: fmt.Sprintf("u-%d-%d", p.number, i+1)}
		var key struct{ ID, Secret string }
		if err := p.in.operator.call("POST", "/keys?wait=30s", object{"org": c.org, "user": c.user}, &key); err != nil {
			return err
		}
		c.keyID = key.ID
		c.secret = key.Secret
		p.callers = append(p.callers, c)
		p.note("andon keys create --org %s --user %s   # %s", c.org, c.user, c.keyID)
	}
	return nil
}

func (p *player) findCorrection(plan *correctionPlan) *correction {
	for _, c := range p.corrections {
		if c.correctionPlan == plan {
			return c
		}
	}
	return nil
}

// listUnopened returns the gateways that wait to open a restoration's stage. It reads the restoration again, so that
// the answer covers every gateway that has confirmed the stage so far.
func (p *player) listUnopened(r *shownRestoration) ([]string, error) {
	if r == nil || r.State != "running" {
		return nil, nil
	}
	var current shownRestoration
	if err := p.in.operator.call("GET", "/restorations/"+r.ID, nil, &current); err != nil {
		return nil, err
	}
	if len(current.AwaitsGateways) > 0 {
		p.note("andon restorations show %s   # waiting for %s", r.ID, strings.Join(current.AwaitsGateways, " "))
	}
	return current.AwaitsGateways, nil
}

// look reads what Andon shows about the history's corrections now.
func (p *player) look() (view, error) {
	v := view{}
	for _, c := range p.corrections {
		// The restoration comes first, so that a gateway's confirmation of the correction includes the stage that it shows.
		var restoration *shownRestoration
		if c.restorationID != "" {
			if err := p.in.operator.call("GET", "/restorations/"+c.restorationID, nil, &restoration); err != nil {
				return nil, err
			}
		}
		shown, err := p.in.operator.findCorrection(c.id)
		if c.action.emergency && hasCode(err, "not_found") { // No gateway has reported the order yet.
			continue
		}
		if err != nil {
			return nil, err
		}
		shown.restoration = restoration
		if shown.unopenedAt, err = p.listUnopened(restoration); err != nil {
			return nil, err
		}
		v[c] = shown
		if p.last[c].describeVerdict() != shown.describeVerdict() || !slices.Equal(p.last[c].listDoubts(), shown.listDoubts()) {
			p.note("andon corrections   # %s is %s", c.id, strings.Join(append([]string{shown.describeVerdict()}, shown.listDoubts()...), " "))
		}
	}
	p.last = v
	return v, nil
}

// probeAndLook probes the corrections that lack only that to be verified, instead of waiting for Andon's own probes.
func (p *player) probeAndLook() (view, error) {
	v, err := p.look()
	if err != nil {
		return nil, err
	}
	probed := false
	for _, c := range p.corrections {
		if !v[c].awaitsProbes() || p.probed[c] == v[c].Revision {
			continue
		}
		probed = true
		p.probed[c] = v[c].Revision
		err := p.in.operator.call("POST", "/corrections/"+c.id+"/probe", nil, nil)
		if err != nil && !hasCode(err, "not_in_force") {
			return nil, err
		}
	}
	if !probed {
		return v, nil
	}
	return p.look()
}

// start sends a request in the background. A paused one gets the end of its response when resume is closed.
func (p *player) start(r request, before view, paused bool) *exchange {
	x := &exchange{request: r, before: before, resume: make(chan struct{}), done: make(chan struct{})}
	x.id = fmt.Sprintf("h%dr%d", p.number, len(p.exchanges)+1)
	x.caller = p.callers[r.callerIndex]
	x.gateway = p.in.gateways[r.gatewayIndex%len(p.in.gateways)]
	x.model, x.api = p.large, p.largeAPI
	if r.small {
		x.model, x.api = p.small, p.smallAPI
	}
	if r.endpoint.noHeaders {
		x.stream = false
		x.declaresUseCase = false
		x.inSession = false
	}
	x.outages = maps.Clone(p.outages)
	x.outageForm = p.outageForm
	x.troubled = p.troubled
	x.pricedByFile = p.pricedByFile
	x.withdrawnAt = p.withdrawnAt
	x.reconnectedAt = p.in.reconnectedAt
	x.partitioned = p.in.isPartitioned()
	x.paused = paused
	if !paused {
		close(x.resume)
	}
	p.joinConversation(x)
	p.exchanges = append(p.exchanges, x)
	p.transcript = append(p.transcript, x)
	p.in.provider.exchanges.Store(x.id, x)

	ctx, cancel := context.WithTimeout(context.Background(), 5*patience)
	x.cancel = cancel
	x.began = time.Now()
	go func() {
		defer close(x.done)
		defer cancel()
		x.sendWithRetries(ctx, p.in)
		x.ended = time.Now()
	}()
	return x
}

// send sends requests in turn, but slow ones together, and then looks at the corrections again.
func (p *player) send(requests []request, before view) ([]*exchange, error) {
	var sent []*exchange
	for _, r := range requests {
		x := p.start(r, before, false)
		sent = append(sent, x)
		if !r.slow {
			<-x.done
		}
	}
	for _, x := range sent {
		<-x.done
	}
	after, err := p.look()
	for _, x := range sent {
		x.after = after
	}
	return sent, err
}

func (p *player) warmUp(requests []request) error {
	p.warmedUp = requests
	p.warmedUpOn = slices.Clone(p.in.gateways)
	_, err := p.send(requests, nil)
	return err
}

// sendBurst asks Andon what will happen to the first request's caller, and then sends the requests.
func (p *player) sendBurst(requests []request) error {
	if len(requests) == 0 {
		return nil
	}
	before, err := p.probeAndLook()
	if err != nil {
		return err
	}
	asked := time.Now()
	who := p.callers[requests[0].callerIndex]
	explained, holdsEverywhere, err := p.explain(who)
	if err != nil {
		return err
	}
	sent, err := p.send(requests, before)
	if err != nil || !holdsEverywhere || !p.hasSettled(before, p.last, asked) {
		return err
	}
	for _, x := range sent {
		if x.caller != who || !x.isPredictable() {
			continue
		}
		i := slices.IndexFunc(explained, func(e explanation) bool {
			return e.Model == x.model && (e.Channels == nil || slices.Contains(e.Channels, x.endpoint.channel))
		})
		if i < 0 {
			return fmt.Errorf("andon explain says nothing about %s at the %s", x.model, x.endpoint.name)
		}
		x.explained = &explained[i]
	}
	return nil
}

// unopenedStageNote is how andon explain says that gateways differ, for example while a restarted one waits for its lease.
const unopenedStageNote = "The result is for a gateway on which the stage is not open."

// explain returns what Andon predicts for a caller, and whether it claims that for every gateway.
func (p *player) explain(who *caller) (models []explanation, holdsEverywhere bool, err error) {
	var answer struct {
		Models []explanation
		Notes  []string
	}
	query := url.Values{"key": {who.keyID}, "model": {p.large, p.small}}
	if err := p.in.operator.call("GET", "/explain?"+query.Encode(), nil, &answer); err != nil {
		return nil, false, err
	}
	var outcomes []string
	for _, e := range answer.Models {
		outcomes = append(outcomes, e.String())
	}
	p.note("andon explain key=%s   # %s", who.keyID, strings.Join(outcomes, ", "))
	for _, note := range answer.Notes {
		if strings.HasSuffix(note, unopenedStageNote) {
			p.note("#     %s", note)
			return answer.Models, false, nil
		}
	}
	return answer.Models, true, nil
}

// hasSettled reports whether every gateway had the same corrections from one view until the next, so that a
// prediction made in between must hold. Andon predicts one outcome, so the gateways also need the same mode.
func (p *player) hasSettled(before, after view, since time.Time) bool {
	for _, g := range p.in.gateways {
		if p.in.links[g.name].cut || g.observes != p.in.gateways[0].observes {
			return false
		}
		for _, c := range p.corrections {
			if !before[c].isConfirmedBy(g) || !after[c].isConfirmedBy(g) || before[c].Revision != after[c].Revision {
				return false
			}
			expiry := before[c].ExpiresAt
			if expiry.After(since.Add(-time.Second)) && expiry.Before(time.Now().Add(time.Second)) {
				return false
			}
		}
	}
	return true
}

// startPaused sends a request whose response stops after its first words.
func (p *player) startPaused(requests []request) error {
	for _, r := range requests {
		x := p.start(r, p.last, true)
		for !x.isDone() && !slices.ContainsFunc(x.listDeliveries(), func(d delivery) bool { return d.tokens > 0 }) {
			time.Sleep(5 * time.Millisecond)
		}
		p.note("# The provider pauses the response to %s.", x.id)
	}
	return nil
}

// finishPaused lets the provider send the rest of the paused responses.
func (p *player) finishPaused([]request) error {
	for _, x := range p.exchanges {
		if !x.paused {
			continue
		}
		x.paused = false
		midway, err := p.probeAndLook()
		if err != nil {
			return err
		}
		p.note("# The provider sends the rest of the response to %s.", x.id)
		close(x.resume)
		<-x.done
		x.midway = midway
		x.after, err = p.look()
		if err != nil {
			return err
		}
	}
	return nil
}

// finish ends the requests that still wait, and takes a last look at the corrections.
func (p *player) finish() {
	activePlayers <- struct{}{}
	defer func() { <-activePlayers }()
	for _, x := range p.exchanges {
		x.cancel()
		<-x.done
	}
	if p.err == nil {
		p.err = p.noteEndedCalls()
	}
	if p.err == nil && slices.ContainsFunc(p.corrections, func(c *correction) bool { return c.restorationID != "" }) {
		_, p.err = p.look()
	}
}
