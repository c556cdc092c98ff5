package calledtools_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"andon/internal/domain/calledtools"
	"andon/order"
)

func quoteJSON(text string) []byte {
	quoted, _ := json.Marshal(text)
	return quoted
}

// The list of a response's tool calls fits into a record, and has each call whatever its arguments are.
func FuzzCalledTools(f *testing.F) {
	f.Add("Bash", `{"command":"git push --force"}`, []byte(`{"content":[{"type":"tool_use","name":"","input":{}}]}`))
	f.Add("exec", `tools.read_file({})`, []byte(`{"type":"response.output_item.done","item":{"type":"web_search_call"}}`))
	f.Fuzz(func(t *testing.T, name, arguments string, other []byte) {
		capture := calledtools.NewCapture(new(calledtools.Budget))
		defer capture.Release()
		const form = `{"choices":[{"message":{"tool_calls":[{"id":"a","function":{"name":%s,"arguments":%s}}]}}]}`
		capture.Add(fmt.Appendf(nil, form, quoteJSON("t"+name), quoteJSON(arguments)))
		if list := capture.Check(); len(list.Calls) == 0 || !strings.HasPrefix(list.Calls[0].Name, "t") {
			t.Fatalf("the call is not in %+v", list)
		}
		capture.Add(other)
		for _, list := range []calledtools.List{capture.Check(), capture.ListNames()} {
			isUnfit := func(tool order.CalledTool) bool {
				return len(tool.Name) > order.MaxToolNameBytes || !utf8.ValidString(tool.Name)
			}
			if len(list.Calls) > order.MaxCalledTools || slices.ContainsFunc(list.Calls, isUnfit) {
				t.Fatalf("%+v does not fit into a record", list)
			}
		}
	})
}
