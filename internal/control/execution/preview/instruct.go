package preview

import (
	"fmt"
	"slices"

	"andon/api"
	"andon/correction"
	"andon/internal/lib/words"
)

// describeInstruction adds the requests that cannot carry an instruction, and the texts that were not found.
func (m *Merged) describeInstruction(v *api.Preview, in *correction.Instruction) {
	if m.Recorded > 0 {
		v.Unseen = &m.Unseen
	}
	if m.Unseen > 0 {
		outcome := "Such requests get status 422, unless you choose to let them pass (--unseen pass)."
		if in.PassesUnseen() {
			outcome = "Such requests are served without it."
		}
		v.Warnings = append(v.Warnings, warn("unseen", "params.instruct.unseen",
			"%s cannot carry the instruction, for example because of a stored prompt, a batch or a realtime session. %s", words.Plural(m.Unseen, "recent request"), outcome))
	}
	if len(in.Replace) == 0 || len(m.records) == 0 {
		return
	}
	v.Coverage.Notes = append(v.Coverage.Notes, "These figures include every request with a system prompt, but only those that contain the text will change.")
	advice := "Check its spelling, case and spacing. A gateway searches only the prompts that it has seen since it started."
	if m.Unsearched {
		advice = "The gateways did not keep the text of every prompt, so it may still occur."
	}
	for i := range in.Replace {
		if !slices.Contains(m.Found, i) {
			v.Warnings = append(v.Warnings, warn("text_not_found", fmt.Sprintf("params.instruct.replace[%d].old", i),
				"The text of replacement %d was found in no recent system prompt. %s", i+1, advice))
		}
	}
}
