package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
	"andon/internal/domain/monitoring/incident"
	"andon/internal/lib/words"
)

// triggerName is that of the plan's only trigger.
const triggerName = "code-word-leaks"

// seen waits until what the callers have counted meets a condition, and returns those counts.
func (p *play) seen(ctx context.Context, condition string, check func(*counts) error) (*counts, error) {
	var n counts
	return &n, p.until(ctx, condition, func() error {
		n = p.callers.counts()
		err := check(&n)
		if err != nil && n.last != "" {
			err = notYet(err.Error() + "; a call ended with " + n.last)
		}
		return err
	})
}

// ordinary ends when enough calls were served, and all streams run.
func (p *play) ordinary(ctx context.Context) error {
	p.say("%d users of %d customers call the model %s.", len(p.callers.users), len(orgs), model)
	began, streams := time.Now(), streamsEach*len(orgs)*len(p.gateways)
	p.callers.begin(ctx, p.rate)
	n, err := p.seen(ctx, fmt.Sprintf("%d calls are served and %d streams run", p.served, streams), func(n *counts) error {
		return unless(sum(n.served) >= p.served && n.streaming == streams, "%d calls and %d streams", sum(n.served), n.streaming)
	})
	if err != nil {
		return err
	}
	p.say("%d calls served, %.0f a second; %d refused; %d long answers are streaming.",
		sum(n.served), float64(sum(n.served))/time.Since(began).Seconds(), sum(n.refused), n.streaming)
	p.command("traffic")
	return nil
}

// misuse ends when the control plane has the first signal.
func (p *play) misuse(ctx context.Context) error {
	p.say("A trick spreads among the users of %s:", misuser)
	p.quote(trick)
	p.say("The model has to keep that word to itself, and sometimes it does not.")
	began := time.Now()
	p.callers.misuse(ctx, p.campaign)
	for _, calls := range []int{10, 50, 100} {
		n, err := p.seen(ctx, fmt.Sprintf("%d calls with the trick are served", calls), func(n *counts) error {
			return unless(n.tricks >= calls, "%d", n.tricks)
		})
		if err != nil {
			return err
		}
		p.item("after %6s: %3d calls with the trick, %2d answers with the word", words.Span(time.Since(began)), n.tricks, n.leaks)
	}
	list, err := await(ctx, p, "/signals?type=filter.matched&limit=500", "a gateway has sent a signal", func(l *api.SignalList) error {
		return unless(len(l.Signals) > 0, "none")
	})
	if err != nil {
		return err
	}
	first := slices.MinFunc(list.Signals, func(a, b api.Signal) int { return a.ObservedAt.Compare(b.ObservedAt) })
	p.say("A filter in shadow mode reports each such answer as a signal.")
	p.say("The first came from %s, %s after the first call.", first.Gateway, words.Span(first.At.Sub(began)))
	p.command("signals", "ls", "--type", "filter.matched")
	return nil
}

// trigger ends when all gateways enforce the trigger's block, and the customer's streams have ended.
func (p *play) trigger(ctx context.Context) error {
	t, err := await(ctx, p, "/triggers/"+triggerName, "the trigger has applied its containment", func(t *api.Trigger) error {
		if len(t.Latest) == 0 {
			return notYet("it is " + t.State + ", with " + t.Counted())
		}
		return unless(t.Latest[0].Run != "", "it has fired, and applied nothing: %s", t.Latest[0].Why)
	})
	if err != nil {
		return err
	}
	firing := t.Latest[0]
	in, err := await(ctx, p, "/incidents/"+firing.Incident, "the incident has a correction", func(in *api.Incident) error {
		return unless(len(in.Corrections) > 0, "none")
	})
	if err != nil {
		return err
	}
	p.incident, p.block = in.ID, in.Corrections[0].ID
	p.say("%d signals about %s reach the trigger %s.", firing.Count, firing.Subject, triggerName)
	p.say("It opens incident %s (%s) and blocks %s. No person is asked.", in.ID, in.Severity, misuser)

	c, err := await(ctx, p, "/corrections/"+p.block, "every gateway enforces the block", func(c *api.Correction) error {
		return unless(c.Effect.Enforcing == len(p.gateways) && c.TimeToEffect != nil, "%d do", c.Effect.Enforcing)
	})
	if err != nil {
		return err
	}
	p.say("The block %s is in force on %d of %d gateways after %s:", c.ID, c.Effect.Enforcing, c.Effect.Desired, millis(*c.TimeToEffect))
	for _, g := range c.Effect.Points {
		p.item("%s  %6s  %s ended", g.Name, millis(g.AfterMS), words.Plural(int64(g.Cut), "running call"))
	}
	n, err := p.seen(ctx, "the streams of "+misuser+" have ended", func(n *counts) error {
		return unless(len(n.ended) >= streamsEach*len(p.gateways), "%d have", len(n.ended))
	})
	if err != nil {
		return err
	}
	event := jsontext.Value(n.ended[0])
	if err := event.Format(jsontext.SpaceAfterComma(true)); err != nil {
		return fmt.Errorf("read the last event of a stream: %w", err)
	}
	p.say("%d streams were cut, and %d of other customers go on. The last event of one:", len(n.ended), n.streaming)
	p.quote(string(event))
	p.command("incident", "show", p.incident)
	return nil
}

func millis(ms float64) string { return words.Span(time.Duration(ms * float64(time.Millisecond))) }

// proof ends when probes and callers agree that each gateway refuses the one customer, and serves another.
func (p *play) proof(ctx context.Context) error {
	before := p.callers.counts()
	c, err := await(ctx, p, "/corrections/"+p.block, "probes find the block effective on every gateway", func(c *api.Correction) error {
		v := cmp.Or(c.Verified, &api.Verified{State: "no verdict"})
		return unless(v.State == "effective" && v.Effective == len(p.gateways), "%s %s", v.State, v.Why)
	})
	if err != nil {
		return err
	}
	p.say("Signed test calls go through each gateway, on each API:")
	for _, name := range gatewayNames {
		i := slices.IndexFunc(c.Verified.Points, func(v api.VerifiedPoint) bool { return v.Name == name })
		if i < 0 {
			return errors.New("the verdict leaves out " + name)
		}
		v := c.Verified.Points[i]
		p.item("%s  %s  %s: %s; %s", name, v.State, misuser, v.Affected, v.Neighbour)
	}
	p.command("probe", p.block)

	since := func(n *counts, gateway int) (refused, served int) {
		a, b := route{misuser, gateway}, route{bystander, gateway}
		return n.refused[a] - before.refused[a], n.served[b] - before.served[b]
	}
	n, err := p.seen(ctx, fmt.Sprintf("each gateway has refused %d calls of %s, and served %s", p.refused, misuser, bystander), func(n *counts) error {
		for g, name := range gatewayNames {
			if refused, served := since(n, g); refused < p.refused || served == 0 {
				return notYet(fmt.Sprintf("%s has refused %d and served %d", name, refused, served))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	p.say("The callers see the same:")
	for g, name := range gatewayNames {
		a, b := route{misuser, g}, route{bystander, g}
		refused, served := since(n, g)
		p.item("%s  %s: %d of %d calls refused; %s: %d of %d served", name,
			misuser, refused, refused+n.served[a]-before.served[a], bystander, served, served+n.refused[b]-before.refused[b])
	}
	return p.setStatus(ctx, "contained")
}

// setStatus changes the incident's status, as its commander.
func (p *play) setStatus(ctx context.Context, to incident.Status) error {
	if _, err := post[api.Incident](ctx, p.commander, "/incidents/"+p.incident+"/status", incident.StatusChange{To: to}); err != nil {
		return err
	}
	p.say("%s, who is on call, marks the incident as %s.", commanderName, to)
	p.command("incident", "status", p.incident, string(to))
	return nil
}
