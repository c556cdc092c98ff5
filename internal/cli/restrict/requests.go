package restrict

import (
	"context"

	"github.com/go-json-experiment/json"

	"andon/api"
	"andon/internal/cli/term"
	"andon/internal/ops"
)

// sendSparse is ops.Send for a body whose type would encode unused fields, such as "at_once": false. It leaves them
// out, because earlier control planes reject the fields that they do not know.
func sendSparse[In, Out any](op ops.Op[In, Out], body In, args ...string) ops.Request[Out] {
	request := ops.Send(op, body, args...)
	request.Message.Body = sparseBody{body}
	return request
}

// sparseBody is encoded without the fields that have their zero value.
type sparseBody struct{ value any }

func (b sparseBody) MarshalJSON() ([]byte, error) {
	return json.Marshal(b.value, json.OmitZeroStructFields(true))
}

func fetchCorrection(ctx context.Context, cl *term.Client, id string) (api.Correction, error) {
	return term.Do(ctx, cl, ops.Call(ops.GetCorrection, id))
}

// fetchLiftable returns the active and the scheduled corrections.
func fetchLiftable(ctx context.Context, cl *term.Client) ([]api.Correction, error) {
	list, err := term.Do(ctx, cl, ops.Call(ops.ListCorrections).With("state", "active", "scheduled"))
	return list.Corrections, err
}

func fetchPreview(ctx context.Context, cl *term.Client, d *term.Draft) (api.Preview, error) {
	return term.Do(ctx, cl, term.SendDraft(ops.PreviewCorrection, d))
}

// printSortedJSON sends a request, and prints all fields of the response in alphabetical order.
func (c *command) printSortedJSON(ctx context.Context, cl *term.Client, m ops.Message) error {
	var fields map[string]any
	if err := m.Do(ctx, &cl.Client, &fields); err != nil {
		return err
	}
	return c.JSON(fields)
}
