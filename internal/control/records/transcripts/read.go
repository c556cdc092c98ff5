package transcripts

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"andon/api"
	"andon/internal/control/core"
	"andon/internal/control/state/disclosure"
	"andon/internal/lib/slicesx"
	"andon/internal/lib/words"
	"andon/order"
)

// readTranscript returns the transcript of a session, a request or an evidence snapshot.
func (c *Service) readTranscript(cl *core.Call, ask api.TranscriptRead) (api.Transcript, error) {
	if err := checkRead(&ask); err != nil {
		return api.Transcript{}, err
	}
	read, err := c.prepareRead(cl, &ask)
	if err != nil {
		return api.Transcript{}, err
	}
	use := Use{Kind: disclosure.UseRead, Of: describeSubject(&ask), Incident: ask.Incident, Reason: ask.Reason}
	if err := c.Authorize(cl, use); err != nil {
		return api.Transcript{}, err
	}
	select {
	case c.reads <- struct{}{}:
		defer func() { <-c.reads }()
	case <-cl.R.Context().Done():
		return api.Transcript{}, cl.R.Context().Err()
	}
	transcript, err := read(cl.R.Context())
	if err != nil {
		return api.Transcript{}, err
	}
	err = markSteps(cl.R.Context(), transcript.Steps)
	return transcript, err
}

func checkRead(ask *api.TranscriptRead) error {
	given := slicesx.Count([]string{ask.Session, ask.Request, ask.Evidence}, func(id string) bool { return id != "" })
	if given != 1 {
		return api.BadField("session", "Name exactly one session, request or evidence snapshot whose transcript you want to read.")
	}
	if ask.Org != "" && ask.Session == "" {
		return api.BadField("org", "An organization applies only to a session. Remove it.")
	}
	for _, field := range [][2]string{{"session", ask.Session}, {"request", ask.Request}, {"evidence", ask.Evidence}, {"org", ask.Org}} {
		if err := api.CheckLine(field[0], field[1], order.MaxSessionID); err != nil {
			return err
		}
	}
	return nil
}

// describeSubject names what is read, for the audit log and for errors.
func describeSubject(ask *api.TranscriptRead) string {
	switch {
	case ask.Evidence != "":
		return "evidence snapshot " + ask.Evidence
	case ask.Request != "":
		return "request " + ask.Request
	case ask.Org != "":
		return "session " + ask.Session + " of " + ask.Org
	}
	return "session " + ask.Session
}

// prepareRead returns the function that does a read. It first refuses what cannot succeed, so that nobody is asked
// to approve that.
func (c *Service) prepareRead(cl *core.Call, ask *api.TranscriptRead) (read func(context.Context) (api.Transcript, error), err error) {
	if ask.Evidence != "" {
		return c.OpenSnapshot(cl.Op, ask.Evidence)
	}
	if len(c.registry.ListRecording()) == 0 {
		return nil, api.NewProblem("not_found", "There are no transcripts, because no gateway records them. To record future requests, set gateway.record.transcripts in each gateway's configuration.")
	}
	if err := refuseSharedID(ask.Session, c.sessions.FindFamily(ask.Org, ask.Session).Orgs); err != nil {
		return nil, err
	}
	return func(ctx context.Context) (api.Transcript, error) {
		return c.readFromGateways(ctx, ask, c.FindHidden(cl.Op))
	}, nil
}

func (c *Service) readFromGateways(ctx context.Context, ask *api.TranscriptRead, hidden Hidden) (api.Transcript, error) {
	var all Collected
	var err error
	if ask.Session != "" {
		all, err = c.CollectSession(ctx, ask.Org, ask.Session)
		all.conceal(hidden, ask.Session)
	} else {
		all, err = c.collectRequest(ctx, ask.Request, hidden)
	}
	if err != nil {
		return api.Transcript{}, err
	}
	if len(all.Steps) == 0 && len(all.Missing) == 0 {
		return api.Transcript{}, api.NewProblem("not_found", describeUnfound(describeSubject(ask)))
	}
	orgs := slicesx.SortUnique(slicesx.Map(all.Steps, func(s order.TranscriptStep) string { return s.Org }))
	if err := refuseSharedID(ask.Session, orgs); err != nil {
		return api.Transcript{}, err
	}
	transcript := api.Transcript{Steps: ViewSteps(all.Steps), Missing: all.Missing}
	if len(orgs) == 1 {
		transcript.Org = orgs[0]
	}
	return transcript, nil
}

// describeUnfound says that there is no transcript of a session or a request. A hidden one gets the same words.
func describeUnfound(subject string) string {
	return "No gateway has a transcript of " + subject + " that you can read. Check the ID. The transcript may also be need-to-know, " +
		"have expired, or have been erased or lost in a crash, or the gateways' settings may exclude it from recording."
}

// collectRequest returns all that one request sent and received. Only one gateway has it, so once it is found, the
// other gateways leave no gap.
func (c *Service) collectRequest(ctx context.Context, id string, hidden Hidden) (Collected, error) {
	all, err := c.collect(ctx, order.TranscriptAsk{Request: id}, time.Time{})
	all.conceal(hidden, "")
	if err != nil || len(all.Steps) == 0 {
		return all, err
	}
	all.Missing = slices.DeleteFunc(all.Missing, func(gap api.MissingRecord) bool { return !slices.Contains(all.gateways, gap.Gateway) })
	return all, nil
}

// refuseSharedID returns an error if several organizations use a session's ID.
func refuseSharedID(session string, orgs []string) error {
	if session == "" || len(orgs) < 2 {
		return nil
	}
	named := slices.DeleteFunc(slices.Clone(orgs), func(org string) bool { return org == "" })
	p := api.BadField("org", fmt.Sprintf("%d organizations have a session named %s. Pass the one that you mean, such as %s.",
		len(orgs), strconv.Quote(api.Short(session)), words.Either(named[:min(len(named), 5)])))
	p.Allowed = named
	return p
}
