package job

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"

	"andon/internal/wire"
)

var tolerantJSON = json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))

// resultLine is one line in the results of a batch, in the form of any provider.
type resultLine struct {
	Error    jsontext.Value `json:"error"`
	Response struct {
		Body jsontext.Value `json:"body"`
	} `json:"response"`
	Result struct {
		Type    string         `json:"type"`
		Message jsontext.Value `json:"message"`
	} `json:"result"`
}

// HasLines reports whether data has several lines, as the results of a batch do.
func HasLines(data []byte) bool {
	i := bytes.IndexByte(data, '\n')
	return i >= 0 && len(bytes.TrimSpace(data[i:])) > 0
}

// NamesAllAuthors reports whether the results of a batch have a response, and every response names its model.
func NamesAllAuthors(results []byte) bool {
	hasResponse := false
	for text := range bytes.Lines(results) {
		if len(bytes.TrimSpace(text)) == 0 {
			continue
		}
		var line resultLine
		if json.Unmarshal(text, &line, tolerantJSON) != nil {
			return false
		}
		body := line.findBody()
		if body == nil && line.hasFailed() {
			continue
		}
		var names wire.ResponseNames
		if names.ReadFirst(body); len(names.ListModels()) == 0 {
			return false
		}
		hasResponse = true
	}
	return hasResponse
}

func (l *resultLine) findBody() jsontext.Value {
	if l.Response.Body != nil {
		return l.Response.Body
	}
	return l.Result.Message
}

func (l *resultLine) hasFailed() bool {
	return l.Result.Type != "" && l.Result.Type != "succeeded" || l.Error.Kind() == '{'
}
