package respond

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/internal/cli/term"
	"andon/internal/ops"
	"andon/playbook"
)

// sendWithoutZeros is ops.Send for a body whose type would send false or 0 for a field that is not set. It leaves such
// fields out, because an earlier control plane rejects the fields that it does not know.
func sendWithoutZeros[In, Out any](op ops.Op[In, Out], body In, args ...string) ops.Request[Out] {
	request := ops.Send(op, body, args...)
	request.Message.Body = withoutZeros{body}
	return request
}

// withoutZeros encodes a body without the fields that have their zero value. A playbook keeps its canonical form.
type withoutZeros struct{ body any }

func (w withoutZeros) MarshalJSON() ([]byte, error) {
	playbooks := json.MarshalFunc((*playbook.Playbook).Canonical)
	return json.Marshal(w.body, json.OmitZeroStructFields(true), json.WithMarshalers(playbooks))
}

// printJSONLines prints each item in one member of a response unchanged, as a JSON value of its own.
func (c *command) printJSONLines(response jsontext.Value, member string) error {
	var members map[string]jsontext.Value
	if err := term.Unmarshal(response, &members); err != nil {
		return err
	}
	var items []jsontext.Value
	if err := term.Unmarshal(members[member], &items); err != nil {
		return err
	}
	for _, item := range items {
		if err := c.JSON(item); err != nil {
			return err
		}
	}
	return nil
}
