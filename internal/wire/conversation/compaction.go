package conversation

import (
	"fmt"

	"andon/internal/wire/jsonedit"
)

// BuildCompactionTrial returns a request that succeeds only at a provider that can decrypt the request's compaction. It
// has none of the caller's text. The result is nil if there is no compaction.
func (q Request) BuildCompactionTrial() []byte {
	if findFormat(q.Route) != responsesFormat {
		return nil
	}
	input := jsonedit.ReadMember(q.Body, "input")
	for _, at := range jsonedit.ListElements(input) {
		item := input[at.Start:at.End]
		encrypted := jsonedit.ReadMember(item, "encrypted_content")
		if jsonedit.ReadText(item, "type") == "compaction" && jsonedit.ReadKind(encrypted) == '"' {
			const format = `{"model":%s,"input":[{"type":"compaction","encrypted_content":%s}],"store":false,"max_output_tokens":16}`
			return fmt.Appendf(nil, format, jsonedit.ReadMember(q.Body, "model"), encrypted)
		}
	}
	return nil
}
