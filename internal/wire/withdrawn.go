package wire

import (
	"strings"

	"andon/internal/wire/scan"
)

// RefersToStored reports whether a request needs something that its provider stores, such as a response or a file.
// It reads the body again to find files, so it finds none if body is nil.
func (e *Envelope) RefersToStored(body []byte) bool {
	return e.Continues || e.Stored || len(e.Session) > 0 || !e.Form && hasString(body, func(name, value string) bool {
		switch name {
		case "file_id", "file_ids", "vector_store_ids", "fileSearchStoreNames", "file_search_store_names":
			return value != ""
		case "fileUri", "file_uri", "uri":
			return strings.Contains(value, "files/") || strings.HasPrefix(value, "gs://")
		}
		return false
	})
}

// hasString reports whether a JSON text has a matching string. The elements of a list have the list's name.
// It skips the arguments and results of tool calls, whose names the application chooses.
func hasString(body []byte, matches func(name, value string) bool) (found bool) {
	s := scan.New(body)
	defer s.Free()
	var walk func(name string)
	walk = func(name string) {
		switch kind := s.Kind(); {
		case kind == '"':
			found = matches(name, s.Word()) || found
		case kind == '[':
			s.Elements(func() { walk(name) })
		case name == "metadata" || name == "args" || name == "response":
			s.Skip()
		default:
			s.Members(func(member []byte) {
				if name := string(member); name == "input" && s.Kind() == '{' {
					s.Skip()
				} else {
					walk(name)
				}
			})
		}
	}
	walk("")
	return found
}
