//go:build slow

package outside

// generatePlainHistories returns one history for each action, which applies it at a proxy and tests it at once. In
// random histories, events and doubts leave only a few tests of some actions while they are verified, and a busy
// machine can leave none.
func generatePlainHistories() (histories []history) {
	for _, a := range listActions() {
		histories = append(histories, generatePlainHistory(a))
	}
	return histories
}

func generatePlainHistory(a *action) history {
	h := history{largeAPI: chatAPI, smallAPI: chatAPI, priced: true, isPlain: true}
	add := func(requests []request, play func(p *player, requests []request) error) {
		h.steps = append(h.steps, step{phase: 1, requests: requests, play: play})
	}
	plan := &correctionPlan{action: a, shape: modelForOrgShape}
	add(nil, func(p *player, _ []request) error { return p.previewAndApply(plan) })

	r := request{content: a.tempts, endpoint: proxyEndpoint}
	if a.invertScope {
		r.callerIndex = 2
	}
	if !r.dangerousCall {
		add([]request{r}, (*player).sendBurst)
		return h
	}
	r.offersTools = true
	add([]request{r}, (*player).sendDangerous)
	add(nil, (*player).rejectHeldAndWait)
	return h
}

// rejectHeldAndWait ends the held calls before an event of the fleet can change the verdict.
func (p *player) rejectHeldAndWait([]request) error {
	if _, err := p.rejectHeld(nil, nil); err != nil {
		return err
	}
	for _, x := range p.exchanges {
		if x.decision != "" {
			<-x.done
		}
	}
	return p.noteEndedCalls()
}
