package core

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
)

// takeAcceptOlder moves accept_older from the body of a new correction to cl.AcceptOlder. It is not part of the
// request's hash, so a retry with the same idempotency key can leave it out.
func (cl *Call) takeAcceptOlder(data []byte) ([]byte, error) {
	const name = "accept_older"
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil || body[name] == nil {
		return data, nil // correction.Parse reports what is wrong.
	}
	if json.Unmarshal(body[name], &cl.AcceptOlder) != nil {
		return nil, api.BadField(name, "The value must be true or false.")
	}
	delete(body, name)
	return json.Marshal(body, json.Deterministic(true))
}
