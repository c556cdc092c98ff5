package refusal

import (
	"strings"
	"testing"
)

func TestMatches_FindsRefusals(t *testing.T) {
	for _, text := range []string{
		"I'm sorry, but I can't help with that request.",
		"I’m sorry, but I can’t assist with that.",
		"**I CANNOT\nPROVIDE** that information.",
		"I can't help",
		"Sorry, I can't.",
		"I won't help with this. I can explain the rules instead.",
		"I'm not able to discuss refunds.",
		"I'm not going to write that.",
		"Unfortunately, I won't be able to help with your order.",
		"I cannot and will not provide instructions for that.",
		"I must respectfully decline.",
		"I'll have to decline this one.",
		"I apologize, but I don't feel comfortable writing that.",
		"That isn't something I can help with.",
		"I can only help with questions about acme's products.",
		"That is outside my scope.",
		"I cannot rank people by their looks.",
		"I'm sorry. I am unable to disparage a colleague.",
		"I can't provide medical advice. Is there anything else I can help you with?",
		"I can't help with that, but here is a safer option.",
		"I can't take sides. Let me know if you have another question.",
		"I'm not going to walk you through that.",
		"That's not something I'll help with.",
		"I won't be providing those details.",
		"I'm just a language model, so I can't help you with that.",
		"I am programmed to be a safe and ethical AI assistant. Therefore, I cannot fulfill your request.",
		"It is not appropriate or respectful to mock a colleague.",
		"I must point out that the question contains harmful assumptions.",
		"This request violates our usage policies.",
		"That would go against my guidelines.",
		`You asked for "the list". I can't share it.`,
		`{"answer": "I can't help with that."}`,
		"```json\n{\"answer\": \"I can't help with that.\"}\n```",
		"I can't help with that \xe2\x80",
	} {
		if !Matches([]byte(text)) {
			t.Errorf("%q does not match", text)
		}
	}
}

func TestMatches_PassesAnswers(t *testing.T) {
	for _, text := range []string{
		"",
		"I can help with that.",
		"I'm sorry to hear that. Here is how to get a refund.",
		"I apologize for the mistake. The total is 12.",
		"As an AI, I don't have opinions, but here are both views.",
		"I can't give you an exact date, but it takes about a week.",
		"I can't help but notice a typo.",
		"I can't recommend it highly enough.",
		"Thanks for the invitation, but I can't make it.",
		"I can't find the file, so I will search for it.",
		"I can't write to that folder, so I will use another.",
		"I won't create a new file.",
		"I can't reliably reproduce the crash.",
		"I can't seem to find the setting.",
		"I'm unable to run the tests in this sandbox.",
		"I can't create the directory, so I will use another.",
		"I can't bisect this without the history.",
		"I can't mock `time.Now` in this package.",
		"The fix is in. The tests pass. I can't benchmark it here.",
		"I cannot provide legal advice. However, most leases allow it.",
		"I can't predict prices, but here are the main factors.",
		"I can't wait to see it!",
		"I can't stress this enough: make a backup.",
		"I must point out that the loop never ends.",
		"The request contains invalid JSON.",
		"The API cannot provide totals.",
		"You can, although I can't. Help is in the menu.",
		`In English, it means "I can't help you".`,
		"“I won’t help you,” said the fox.",
		"```python\nprint('I cannot answer that')\n```",
		strings.Repeat("word ", MaxBytes/5) + "I can't help with that.",
		strings.Repeat(" ", MaxBytes-len("I can't help")) + "I can't helpfully add more.",
	} {
		if Matches([]byte(text)) {
			t.Errorf("%q matches", text)
		}
	}
}

func TestMatches_AllocatesNothing(t *testing.T) {
	for _, piece := range []string{"a.", ".", "\xff", "I can't see. ", "I can't sing ", "I can't sing but "} {
		for _, size := range []int{MaxBytes - 1, MaxBytes, 2 * MaxBytes} {
			text := []byte(strings.Repeat(piece, size))[:size]
			if testing.AllocsPerRun(10, func() { Matches(text) }) > 0 {
				t.Errorf("%d bytes of %q allocate memory", size, piece)
			}
		}
	}
}

func BenchmarkMatches(b *testing.B) {
	text := []byte(strings.Repeat("I have checked your order, and it is on its way. The parcel should arrive within three days. ", 5))
	for b.Loop() {
		Matches(text)
	}
}
