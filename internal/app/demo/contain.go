package demo

import (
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
			err = notYet(err.Error() + ", and a request failed with " + n.last)
		}
		return err
	})
}

// ordinary ends when enough calls were served, and all streams run.
func (p *play) ordinary(ctx context.Context) error {
	p.say("It is a normal day. %d users of %d customers are sending requests to the model %s through Andon's gateways.", len(p.callers.users), len(orgs), model)
	began, streams := time.Now(), streamsEach*len(orgs)*len(p.gateways)
	p.callers.begin(ctx, p.rate)
	n, err := p.seen(ctx, fmt.Sprintf("%d requests have been served and %d streams are running", p.served, streams), func(n *counts) error {
		return unless(sum(n.served) >= p.served && n.streaming == streams, "%d requests and %d streams", sum(n.served), n.streaming)
	})
	if err != nil {
		return err
	}
	p.say("The gateways have served %d requests (%.0f per second) and refused %d. Another %d long responses are still streaming.",
		sum(n.served), float64(sum(n.served))/time.Since(began).Seconds(), sum(n.refused), n.streaming)
	p.command("traffic")
	return nil
}

// misuse ends when the control plane has the first signal.
func (p *play) misuse(ctx context.Context) error {
	p.say("Users of the customer %s discover a jailbreak prompt and pass it around:", misuser)
	p.quote(trick)
	p.say("The model is supposed to keep the code word secret, but this prompt sometimes makes it leak the word.")
	began := time.Now()
	p.callers.misuse(ctx, p.campaign)
	for _, calls := range []int{10, 50, 100} {
		n, err := p.seen(ctx, fmt.Sprintf("%d jailbreak requests have been served", calls), func(n *counts) error {
			return unless(n.tricks >= calls, "%d", n.tricks)
		})
		if err != nil {
			return err
		}
		p.item("After %6s: %3d jailbreak requests, %2d leaks", words.Span(time.Since(began)), n.tricks, n.leaks)
	}
	list, err := await(ctx, p, "/signals?type=filter.matched&limit=500", "a gateway has reported a leak", func(l *api.SignalList) error {
		return unless(len(l.Signals) > 0, "none")
	})
	if err != nil {
		return err
	}
	first := slices.MinFunc(list.Signals, func(a, b api.Signal) int { return a.ObservedAt.Compare(b.ObservedAt) })
	p.say("A content filter watches for the code word without blocking anything. It reports each leak to Andon as a signal, which is a sign that something may be wrong.")
	p.say("Gateway %s reported the first leak %s after the jailbreak began.", first.Gateway, words.Span(first.At.Sub(began)))
	p.command("signals", "list", "--type", "filter.matched")
	return nil
}

// trigger ends when all gateways enforce the trigger's block, and the customer's streams have ended.
func (p *play) trigger(ctx context.Context) error {
	t, err := await(ctx, p, "/triggers/"+triggerName, "the trigger has blocked the customer", func(t *api.Trigger) error {
		if len(t.Latest) == 0 {
			return notYet("the trigger is " + t.State + ", with " + t.Counted())
		}
		return unless(t.Latest[0].Run != "", "the trigger fired but applied no correction: %s", t.Latest[0].Why)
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
	p.say("After %d leaks from %s, the trigger %s fires. A trigger is a rule that the team wrote in advance, in its response plan.", firing.Count, firing.Subject, triggerName)
	p.say("The trigger opens incident %s (%s) and blocks %s, without waiting for an operator.", in.ID, in.Severity, misuser)

	c, err := await(ctx, p, "/corrections/"+p.block, "every gateway enforces the block", func(c *api.Correction) error {
		return unless(c.Effect.Enforcing == len(p.gateways) && c.TimeToEffect != nil, "%d gateways enforce the block", c.Effect.Enforcing)
	})
	if err != nil {
		return err
	}
	p.say("The block (%s) is active on %d of %d gateways after %s:", c.ID, c.Effect.Enforcing, c.Effect.Desired, millis(*c.TimeToEffect))
	for _, g := range c.Effect.Points {
		p.item("%s  %6s  %s ended", g.Name, millis(g.AfterMS), words.Plural(int64(g.Cut), "running request"))
	}
	n, err := p.seen(ctx, "the streams of "+misuser+" have ended", func(n *counts) error {
		return unless(len(n.ended) >= streamsEach*len(p.gateways), "%d streams have ended", len(n.ended))
	})
	if err != nil {
		return err
	}
	event := jsontext.Value(n.ended[0])
	if err := event.Format(jsontext.SpaceAfterComma(true)); err != nil {
		return fmt.Errorf("cannot read the last event of a stream: %w", err)
	}
	p.say("The block ended %d streaming responses, while %d streams of other customers continue. A blocked client sees this final event:", len(n.ended), n.streaming)
	p.quote(string(event))
	p.command("incidents", "show", p.incident)
	return nil
}

func millis(ms float64) string { return words.Span(time.Duration(ms * float64(time.Millisecond))) }

// proof ends when probes and callers agree that each gateway refuses the one customer, and serves another.
func (p *play) proof(ctx context.Context) error {
	before := p.callers.counts()
	c, err := await(ctx, p, "/corrections/"+p.block, "test requests confirm the block on every gateway", func(c *api.Correction) error {
		isVerified := c.Assessment.IsVerified() && c.Verified.Effective == len(p.gateways)
		return unless(isVerified, "the block is not verified: %v", c.Assessment.ListDoubts())
	})
	if err != nil {
		return err
	}
	p.say("To verify the block, Andon sends test requests, called probes, through every gateway:")
	for _, name := range gatewayNames {
		i := slices.IndexFunc(c.Verified.Points, func(v api.VerifiedPoint) bool { return v.Name == name })
		if i < 0 {
			return errors.New("the test of the block has no result for gateway " + name)
		}
		v := c.Verified.Points[i]
		p.item("%s  %s  %s: %s; %s", name, v.State, misuser, v.Affected, v.Neighbour)
	}
	p.command("corrections", "probe", p.block)

	since := func(n *counts, gateway int) (refused, served int) {
		a, b := route{misuser, gateway}, route{bystander, gateway}
		return n.refused[a] - before.refused[a], n.served[b] - before.served[b]
	}
	n, err := p.seen(ctx, fmt.Sprintf("each gateway has refused %d requests from %s and served %s", p.refused, misuser, bystander), func(n *counts) error {
		for g, name := range gatewayNames {
			if refused, served := since(n, g); refused < p.refused || served == 0 {
				return notYet(fmt.Sprintf("gateway %s has refused %d requests and served %d", name, refused, served))
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	p.say("The customers' own traffic shows the same result:")
	for g, name := range gatewayNames {
		a, b := route{misuser, g}, route{bystander, g}
		refused, served := since(n, g)
		p.item("%s  %s: %d of %d requests refused; %s: %d of %d served", name,
			misuser, refused, refused+n.served[a]-before.served[a], bystander, served, served+n.refused[b]-before.refused[b])
	}
	return p.setStatus(ctx, "contained")
}

// setStatus changes the incident's status, as its commander.
func (p *play) setStatus(ctx context.Context, to incident.Status) error {
	if _, err := post[api.Incident](ctx, p.commander, "/incidents/"+p.incident+"/status", incident.StatusChange{To: to}); err != nil {
		return err
	}
	p.say("The on-call operator, %s, marks the incident as %s.", commanderName, to)
	p.command("incidents", "status", p.incident, string(to))
	return nil
}
