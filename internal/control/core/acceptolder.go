package core

import (
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"andon/api"
)

// takeOption moves a member that is not part of the correction from the body of a request into to.
func takeOption(data []byte, name string, to any, expected string) ([]byte, error) {
	var body map[string]jsontext.Value
	if json.Unmarshal(data, &body) != nil || body[name] == nil {
		return data, nil // correction.Parse reports what is wrong.
	}
	if json.Unmarshal(body[name], to) != nil {
		return nil, api.BadField(name, "The value must be "+expected+".")
	}
	delete(body, name)
	return json.Marshal(body, json.Deterministic(true))
}
