package wire

import (
	"bytes"
	"slices"
	"strings"

	"andon/internal/wire/scan"
)

// A router behind the gateway, such as LiteLLM, Bifrost or OpenRouter, lets a request name other models to try.
// The code in this file adds those names to Envelope.Others, so that corrections on them apply to the request.

var (
	fallbackMembers = []string{"models", "fallbacks", "fallback_models", "default_fallbacks", "context_window_fallbacks",
		"content_policy_fallbacks", "context_window_fallback_dict"}

	routerNames        = scan.NewNames(false, append([]string{"model_list"}, fallbackMembers...)...)
	routerSettingNames = scan.NewNames(false, "gateway")
)

// ReadRouterMember reads the value of a top-level member in which a router or a server accepts other models. It
// reports false, and leaves the value unread, for any other member.
func (e *Envelope) ReadRouterMember(s *scan.Scanner, name []byte) bool {
	switch string(name) {
	case "user_config", "router_settings_override": // LiteLLM's settings for one request.
		e.readRouterSettings(s)
	case "providerOptions": // Vercel's AI Gateway.
		s.StrictField("gateway", routerSettingNames, func() { e.readRouterSettings(s) })
	case "lora_path": // SGLang's adapter, or one for each prompt of a batch.
		e.ReadModelNames(s)
	default:
		e.NoteSelector(name)
		e.NoteProviderKey(s, name)
		return e.readModelList(s, name)
	}
	return true
}

// NoteProviderKey records whether a top-level member has a provider key for LiteLLM. It leaves the value unread.
func (f *Facts) NoteProviderKey(s *scan.Scanner, name []byte) {
	if string(name) == "api_key" && s.Kind() == '"' && !bytes.HasPrefix(s.Rest(), []byte(`""`)) {
		f.HasProviderKey = true
	}
}

func (e *Envelope) readRouterSettings(s *scan.Scanner) {
	s.Members(func(name []byte) {
		if string(name) == "byok" { // This is Vercel's name for the caller's own provider keys.
			e.HasProviderKey = true
		}
		if !e.readModelList(s, name) {
			s.Skip()
		}
	})
}

// readModelList reads the value of a member that lists models, and reports whether name is such a member.
func (e *Envelope) readModelList(s *scan.Scanner, name []byte) bool {
	switch {
	case string(name) == "model_list": // LiteLLM's deployments.
		e.HasFallbackSettings = true
		s.Elements(func() { s.Field("litellm_params", func() { e.ReadModelNames(s) }) })
	case !slices.ContainsFunc(fallbackMembers, func(member string) bool { return member == string(name) }):
		s.Distinct(name, routerNames) // Routers that are written in Go ignore the case of names.
		return false
	case s.Kind() == '[':
		s.Elements(func() { e.readFallback(s) })
	default:
		e.readFallback(s)
	}
	return true
}

// readFallback reads one entry of a list of fallbacks. An entry is a name, a request of its own such as
// {"model": "big", "temperature": 0}, or a map from a model to its fallbacks such as {"small": ["big"]}.
func (e *Envelope) readFallback(s *scan.Scanner) {
	if s.Kind() != '{' {
		e.ReadModelNames(s)
		return
	}
	var asMap Envelope // Collects names that only count if the entry turns out not to be a request.
	isRequest, members := false, 0
	s.Members(func(name []byte) {
		switch {
		case strings.EqualFold(string(name), "model"):
			isRequest = true
			e.ReadModelNames(s)
		case members == 0 && s.Kind() == '[': // LiteLLM can read an entry as a map by its first member alone.
			e.ReadModelNames(s)
		default:
			asMap.ReadModelNames(s)
		}
		members++
	})
	if !isRequest {
		e.Others = append(e.Others, asMap.Others...)
	}
	e.HasFallbackSettings = e.HasFallbackSettings || isRequest && members > 1
}

// ReadModelNames adds the models of the next value to e.Others. The value is a name, an object with the member
// "model", or a list of these. Other values name no model.
func (e *Envelope) ReadModelNames(s *scan.Scanner) {
	addName := func() {
		if name := s.Word(); name != "" {
			e.AddOtherModel(name)
		}
	}
	readOne := func() {
		if s.Kind() == '{' {
			s.StrictField("model", modelNames, addName)
		} else {
			addName()
		}
	}
	if s.Kind() == '[' {
		s.Elements(readOne)
	} else {
		readOne()
	}
}

// readFallbackField adds the model that a form's field names, if the field is a list of fallbacks. A form repeats
// the field for each model.
func (f *form) readFallbackField(name, contentType string, at Region) *Problem {
	text := f.body[at.Start:at.End]
	if len(text) == 0 || !slices.Contains(fallbackMembers, strings.ToLower(name)) {
		return nil
	}
	if p := f.checkText(name, contentType, text); p != nil {
		return p
	}
	f.e.AddOtherModel(string(text))
	return nil
}
