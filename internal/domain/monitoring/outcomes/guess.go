package outcomes

import "regexp"

var (
	embeddingName = regexp.MustCompile(`(?i)embed|rerank|minilm|\b(?:bge|e5|gte|voyage)\b`)
	mediaName     = regexp.MustCompile(`(?i)whisper|transcribe|dall-e|image|moderation|realtime|\b(?:tts|sora|veo)\b`)
)

// GuessTask returns what a model does, judging by its name. It is only for a model without any traffic.
// If it misses the task of a fallback, the failover gets the doubt fallback_failing.
func GuessTask(model string) Task {
	switch {
	case embeddingName.MatchString(model):
		return Embed
	case mediaName.MatchString(model):
		return Media
	}
	return Generate
}
