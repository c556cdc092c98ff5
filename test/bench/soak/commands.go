package soak

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"andon/api"
	"andon/api/client"
	"andon/internal/lib/timex"
)

// narrow returns the members of a correction for callers who make no calls. The kinds take turns.
func narrow(n int) string {
	kinds := []string{
		`"kind":"access","params":{"mode":"block"},"scope":{"users":["idle-%d"]}`,
		`"kind":"rate","params":{"metric":"requests","limit":100,"window":"1m","per":"user"},"scope":{"orgs":["idle-%d"]}`,
		`"kind":"capability","params":{"clamp":{"output_tokens":1000}},"scope":{"orgs":["idle-%d"]}`,
		`"kind":"capability","params":{"disable":["tools"]},"scope":{"attributes":["cohort=%d"]}`,
		`"kind":"capability","params":{"filter":{"direction":"output","detector":"patterns","patterns":["idle %d"],"action":"block"}},"scope":{"orgs":["idle"]}`,
	}
	return fmt.Sprintf(kinds[n%len(kinds)], n)
}

func (f *fleet) makeAndLift(ctx context.Context, round int) error {
	c, err := f.correct(ctx, narrow(round))
	if err != nil {
		return err
	}
	return errors.Join(timex.Sleep(ctx, time.Second), f.lift(ctx, c.ID))
}

func (f *fleet) letExpire(ctx context.Context, round int) error {
	members := narrow(1_000_000_000 + round)
	c, err := f.correct(ctx, members+`,"for":"1s"`)
	if p := (*client.Problem)(nil); errors.As(err, &p) { // on a busy machine the second is over before the command runs
		c, err = f.correct(ctx, members+`,"for":"20s"`)
	}
	if err != nil {
		return err
	}
	return until(ctx, func() (bool, error) {
		now, err := client.Call[api.Correction](ctx, f.api, http.MethodGet, "/corrections/"+c.ID, nil)
		return now.CurrentStatus.Expired(), err
	})
}

// preview asks until all gateways have replayed their recorded calls.
func (f *fleet) preview(ctx context.Context, round int) error {
	kinds := []string{`"kind":"stop","params":{"level":"L3"}`, `"kind":"rate","params":{"metric":"requests","limit":1,"window":"1m","per":"user"}`}
	return until(ctx, func() (bool, error) {
		p, err := post[api.Preview](ctx, f, "/corrections/preview", `{%s,"scope":{"models":[%q]},"reason":"soak test"}`, kinds[round%len(kinds)], model)
		return p.Coverage.Answered == len(f.gateways) && p.Coverage.Recorded > 0, err
	})
}

// replaceList loads new entries, and waits until all gateways refuse one of them.
func (f *fleet) replaceList(ctx context.Context, round int) error {
	prefix := fmt.Sprint("listed-", round)
	if err := f.loadList(ctx, prefix); err != nil {
		return err
	}
	return f.everywhere(ctx, call{user: prefix + "-0", text: "Hello"}, http.StatusForbidden)
}

// triage sends a signal, and closes the case that it opens.
func (f *fleet) triage(ctx context.Context, round int) error {
	s, err := post[api.SignalTaken](ctx, f, "/signals", `{"type":"alert.firing","source":"soak","title":"alert %d","group":"alert-%[1]d","subject":{"users":["idle-%[1]d"]}}`, round)
	if err != nil {
		return err
	}
	_, err = post[struct{}](ctx, f, "/cases/"+s.Case+"/close", `{"reason":"benign"}`)
	return err
}

// incident has a new key hit the filter until a trigger has blocked it. Then it lifts the block,
// closes the incident and revokes the key.
func (f *fleet) incident(ctx context.Context, round int) error {
	trigger := round % triggerCount
	key, err := post[api.Key](ctx, f, "/keys?wait=30s", `{"org":"org-%d"}`, trigger)
	if err != nil {
		return err
	}
	if err := f.everywhere(ctx, call{key: key.Secret, text: marker}, http.StatusForbidden); err != nil {
		return err
	}
	if err := f.everywhere(ctx, call{key: key.Secret, text: "Hello"}, http.StatusForbidden); err != nil {
		return err
	}
	t, err := client.Call[api.Trigger](ctx, f.api, http.MethodGet, fmt.Sprint("/triggers/t-", trigger), nil)
	if err != nil {
		return err
	}
	if len(t.Latest) == 0 || t.Latest[0].Subject != "key "+key.ID {
		return fmt.Errorf("key %s is refused, but trigger t-%d has not fired for it", key.ID, trigger)
	}
	if err := f.resolve(ctx, t.Latest[0].Incident); err != nil {
		return err
	}
	return f.api.Do(ctx, http.MethodDelete, "/keys/"+key.ID, nil, nil, nil)
}

// resolve lifts the corrections of an incident, and closes it.
func (f *fleet) resolve(ctx context.Context, id string) error {
	path := "/incidents/" + id
	in, err := client.Call[api.Incident](ctx, f.api, http.MethodGet, path, nil)
	if err != nil {
		return err
	}
	for _, c := range in.Corrections {
		if err := f.lift(ctx, c.ID); err != nil {
			return err
		}
	}
	if _, err := post[struct{}](ctx, f, path+"/status", `{"to":"resolved"}`); err != nil {
		return err
	}
	_, err = post[struct{}](ctx, f, path+"/close", `{"reason":"resolved"}`)
	return err
}
