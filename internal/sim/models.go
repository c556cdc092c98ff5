package sim

import (
	"net/http"
	"slices"
	"strings"
)

// released is the release date of the simulated models: 2026-01-01.
const released = 1767225600

// listModels answers the model list of each wire, always on one page.
func (c *call) listModels() {
	var b []byte
	names := c.sim.cfg.Models
	switch c.wire {
	case anthropic:
		b = append(b, `{"data":[`...)
	case gemini:
		b = append(b, `{"models":[`...)
	default:
		b = append(b, `{"object":"list","data":[`...)
	}
	for i, name := range names {
		if i > 0 {
			b = append(b, ',')
		}
		b = c.wire.appendModel(b, name)
	}
	b = append(b, ']')
	if c.wire == anthropic {
		b = append(b, `,"has_more":false,"first_id":`...)
		if len(names) == 0 {
			b = append(b, `null,"last_id":null`...)
		} else {
			b = add(b, quoted(names[0]), `,"last_id":`, quoted(names[len(names)-1]))
		}
	}
	c.ended(endComplete)
	c.send(http.StatusOK, typeJSON, append(b, '}'))
}

func (c *call) getModel(name string) {
	name = strings.TrimPrefix(name, "models/")
	if !slices.Contains(c.sim.cfg.Models, name) {
		c.refuse(http.StatusNotFound, "The model `"+name+"` does not exist or you do not have access to it.")
		return
	}
	c.ended(endComplete)
	c.send(http.StatusOK, typeJSON, c.wire.appendModel(nil, name))
}

func (w wire) appendModel(b []byte, name string) []byte {
	switch w {
	case anthropic:
		return add(b, `{"type":"model","id":`, quoted(name), `,"display_name":`, quoted("Simulated "+name),
			`,"created_at":"2026-01-01T00:00:00Z","max_input_tokens":200000,"max_tokens":64000,"capabilities":null,"lifecycle":"active","line":null,"deprecated_at":null,"retires_at":null}`)
	case gemini:
		return add(b, `{"name":`, quoted("models/"+name), `,"version":"1","displayName":`, quoted("Simulated "+name),
			`,"description":"A simulated model.","inputTokenLimit":200000,"outputTokenLimit":64000,"supportedGenerationMethods":["generateContent","streamGenerateContent","countTokens","embedContent","batchEmbedContents"],"temperature":1,"topP":0.95,"topK":64}`)
	}
	return add(b, `{"id":`, quoted(name), `,"object":"model","created":`, released, `,"owned_by":"andon-sim"}`)
}
