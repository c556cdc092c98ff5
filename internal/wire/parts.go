package wire

import (
	"bytes"

	"andon/correction"
	"andon/internal/wire/scan"
)

// HasParts reports whether the body of a route without a reader of its own may have the parts of
// a message: what is classified or decided on, the turns of a stored conversation, the sample
// of a voice.
func (rt Route) HasParts() bool {
	return rt.Op == OpGenerate || rt.Op == OpModerate ||
		rt.Op == OpStored && rt.Features&(correction.StoredConversations|correction.AudioOutput) != 0
}

// ReadParts reads a body and records, at any depth, the media and tools of its parts by their member
// "type", and system messages by their "role".
// own, if not nil, reads the members by which a provider gives media in another way. A body that
// cannot be read may have any media.
func (e *Envelope) ReadParts(s *scan.Scanner, own func(name []byte) bool) {
	if e.readParts(s, own); s.Err() != nil {
		e.Use(Media)
	}
}

func (e *Envelope) readParts(s *scan.Scanner, own func(name []byte) bool) {
	if s.Kind() == '[' {
		s.Elements(func() { e.readParts(s, own) })
		return
	}
	s.Members(func(name []byte) {
		switch {
		case own != nil && own(name):
		case callersOwn(name):
			s.Skip()
		case bytes.EqualFold(name, []byte("type")) && s.Kind() == '"':
			typ, _, _ := s.Text()
			e.Use(partFeatures(typ))
		case bytes.EqualFold(name, []byte("role")) && s.Kind() == '"':
			if role := s.Word(); role == "system" || role == "developer" {
				e.Use(correction.SystemPrompt)
			}
		default:
			e.readParts(s, own)
		}
	})
}

// callersOwn reports whether a member is a schema, or an object whose members the caller names.
func callersOwn(name []byte) bool {
	switch string(name) {
	case "metadata", "labels", "parameters", "input_schema", "schema", "json_schema":
		return true
	}
	return false
}

// partFeatures returns the features of a type of part.
func partFeatures(typ string) correction.Features {
	switch typ {
	case "image", "image_url", "image_file", "input_image", "computer_screenshot", "image_generation_call", "video", "video_url", "input_video":
		return correction.ImageInput
	case "audio", "audio_url", "input_audio":
		return correction.AudioInput
	case "file", "file_url", "input_file", "document", "document_url":
		return correction.FileInput
	case "additional_tools", "tool_search_output": // later turns of the conversation are offered these tools
		return correction.Tools | UnknownTool
	}
	return 0
}
