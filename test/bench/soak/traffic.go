package soak

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"andon/correction"
	"andon/internal/wire/sample"
)

// call is a request to a gateway. What is left out is the org acme, model, and OpenAI's API.
type call struct {
	gateway                      *process
	wire, key, model, user, text string
	system, tool, session        string
	stream                       bool
}

var wires = sample.Wires("all")

// inTurn returns call n of a sequence that goes through all gateways and wires, each with a new end user.
func (f *fleet) inTurn(n int, text string) call {
	return call{gateway: f.gateways[n%len(f.gateways)], wire: wires[n/len(f.gateways)%len(wires)], user: newUser, text: text}
}

// newUser, as the user of a call, stands for one who has not called before.
const newUser = "*"

func (f *fleet) send(ctx context.Context, c call) (*http.Response, error) {
	spec := sample.Spec{Model: cmp.Or(c.model, model), Text: c.text, Stream: c.stream, User: c.user, System: c.system, Tool: c.tool}
	if c.system != "" {
		spec.Feature = correction.SystemPrompt
	}
	switch {
	case c.wire == "gemini": // its requests name no user
		spec.User = ""
	case c.user == newUser:
		spec.User = fmt.Sprintf("user-%09d", f.users.Add(1))
	}
	r, ok := sample.Make(cmp.Or(c.wire, "openai"), spec)
	if !ok {
		return nil, fmt.Errorf("wire %s cannot express %+v", c.wire, spec)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, c.gateway.Gateway+r.Path, strings.NewReader(r.Body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+cmp.Or(c.key, f.key))
	req.Header.Set("Content-Type", "application/json")
	if c.session != "" {
		req.Header.Set("Andon-Session", c.session)
	}
	for name, value := range r.Header {
		req.Header.Set(name, value)
	}
	f.calls.Add(1)
	return f.callers.Do(req)
}

// answer makes a call and reads all of its answer.
func (f *fleet) answer(ctx context.Context, c call) (status int, body string, err error) {
	resp, err := f.send(ctx, c)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	data, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(data), err
}

// expect makes a call that has to get one of these statuses.
func (f *fleet) expect(ctx context.Context, c call, want ...int) error {
	status, body, err := f.answer(ctx, c)
	if err == nil && !slices.Contains(want, status) {
		err = fmt.Errorf("%s answers %d instead of %v: %.200s", c.gateway.name, status, want, body)
	}
	return err
}

// everywhere repeats a call at each gateway until it gets this status.
func (f *fleet) everywhere(ctx context.Context, c call, want int) error {
	for _, c.gateway = range f.gateways {
		err := until(ctx, func() (bool, error) {
			status, _, err := f.answer(ctx, c)
			return status == want, err
		})
		if err != nil {
			return fmt.Errorf("wait for status %d of %s: %w", want, c.gateway.name, err)
		}
	}
	return nil
}

// callsEach is how many calls a round of plain calls makes, one after the other.
const callsEach = 50

// plainCalls makes one call in turn, and the others on the wires that name a user. Each has a new user, a new prompt
// that is long enough to be compared with others, and a new session under a cap. So the gateways' tables of all three
// are full before the warm-up ends. The sessions have no IDs, because the control plane's table of named sessions
// would then rise and fall by more than a leak that the test must find.
func (f *fleet) plainCalls(ctx context.Context, round int) error {
	for i := range callsEach {
		c := f.inTurn(round+i, makeText(round*callsEach+i, 30)+"\nsim: tokens=4")
		if i > 0 && c.wire == "gemini" {
			c.wire = ""
		}
		if err := f.expect(ctx, c, http.StatusOK); err != nil {
			return err
		}
	}
	return nil
}

// refusedEach is how many calls a round of refused calls makes, one after the other.
const refusedEach = 10

// refusedCalls makes calls with a blocked key. So the gateways' rings of decisions are full before the
// warm-up ends.
func (f *fleet) refusedCalls(ctx context.Context, round int) error {
	for i := range refusedEach {
		c := f.inTurn(round+i, "Hello")
		c.key = f.blocked
		if err := f.expect(ctx, c, http.StatusForbidden); err != nil {
			return err
		}
	}
	return nil
}

// limitedCall makes a call under a limit that the gateways share. It is repeated if it is refused,
// as happens while the other gateway does not get the processor.
func (f *fleet) limitedCall(ctx context.Context, round int) error {
	c := f.inTurn(round, "Hello")
	c.key = f.limited
	return until(ctx, func() (bool, error) {
		status, body, err := f.answer(ctx, c)
		if err == nil && status != http.StatusOK && status != http.StatusTooManyRequests {
			err = fmt.Errorf("%s answers %d: %.200s", c.gateway.name, status, body)
		}
		return status == http.StatusOK, err
	})
}

func (f *fleet) wholeStream(ctx context.Context, round int) error {
	c := f.inTurn(round, "sim: tokens=10 interval=100ms")
	c.stream = true
	status, body, err := f.answer(ctx, c)
	if err == nil && (status != http.StatusOK || strings.Count(body, "data:") < 10) {
		err = fmt.Errorf("%s answers %d: %.200s", c.gateway.name, status, body)
	}
	return err
}

// open begins a stream that would last for hours, and returns it after its first line.
func (f *fleet) open(ctx context.Context, n int, model string) (io.ReadCloser, error) {
	c := f.inTurn(n, "sim: tokens=100000 interval=500ms")
	c.stream, c.model = true, model
	resp, err := f.send(ctx, c)
	if err != nil {
		return nil, err
	}
	first, err := bufio.NewReader(resp.Body).ReadString('\n')
	if resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s answers %d: %.200s", c.gateway.name, resp.StatusCode, first)
	}
	if err != nil {
		resp.Body.Close()
		return nil, err
	}
	return resp.Body, nil
}

func (f *fleet) hangUp(ctx context.Context, round int) error {
	stream, err := f.open(ctx, round, model)
	if err != nil {
		return err
	}
	return stream.Close()
}

// errGotThrough fails the run, even if it happens only once.
var errGotThrough = errors.New("a stopped call got through")

// stopStreams stops a model that has a stream on each gateway and wire, and lifts the stop again.
func (f *fleet) stopStreams(ctx context.Context, _ int) (err error) {
	var streams []io.ReadCloser
	for n := range len(f.gateways) * len(wires) {
		stream, err := f.open(ctx, n, stoppedModel)
		if err != nil {
			return err
		}
		defer stream.Close()
		streams = append(streams, stream)
	}
	// It ends by itself if this round cannot lift it, though not before the round has given up.
	stop, err := f.correct(ctx, fmt.Sprintf(`"kind":"stop","params":{"level":"L3"},"scope":{"models":[%q]},"for":%q`, stoppedModel, 2*patience))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.lift(ctx, stop.ID)) }()
	if confirmed := stop.Effect.Enforcing + stop.Effect.Limited; confirmed < len(f.gateways) { // A guardrail cannot end streams.
		return fmt.Errorf("only %d gateways have confirmed %s", confirmed, stop.ID)
	}
	for n, stream := range streams {
		c := f.inTurn(n, "Hello")
		c.model = stoppedModel
		status, body, err := f.answer(ctx, c)
		switch {
		case status == http.StatusOK:
			return fmt.Errorf("%w: %s serves a call on wire %s under %s", errGotThrough, c.gateway.name, c.wire, stop.ID)
		case err != nil:
			return err
		case !strings.Contains(body, stop.ID):
			return fmt.Errorf("%s refuses a call without naming %s: %.200s", c.gateway.name, stop.ID, body)
		}
		if err := cut(stream, stop.ID); err != nil {
			return fmt.Errorf("a stream of %s on wire %s: %w", c.gateway.name, c.wire, err)
		}
	}
	return nil
}

// cut reads the rest of a stream, which has to end with the error of a correction.
func cut(stream io.Reader, id string) error {
	rest, err := io.ReadAll(stream)
	switch {
	case strings.Contains(string(rest), id):
		return nil
	case errors.Is(err, context.DeadlineExceeded) && strings.Count(string(rest), "data:") > 100: // most of its time
		return fmt.Errorf("%w: it goes on under %s", errGotThrough, id)
	}
	return errors.Join(fmt.Errorf("it ends without naming %s", id), err)
}
