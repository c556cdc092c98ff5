package campaigns

import "testing"

func TestGenerations_KeepOnlyTheLatestPrompts(t *testing.T) {
	const limit = 3
	prompts := generations[int]{limit: limit}
	for newest := range 10 * limit {
		prompts.put(uint64(newest), newest)
		for prompt := range newest + 1 {
			value, isKept := prompts.get(uint64(prompt))
			age := newest - prompt
			if age < limit && (!isKept || value != prompt) {
				t.Fatalf("prompt %d is lost after only %d newer ones", prompt, age)
			}
			if age >= 2*limit && isKept {
				t.Fatalf("prompt %d is still kept after %d newer ones", prompt, age)
			}
		}
	}
}
