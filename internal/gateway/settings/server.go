package settings

import (
	"net/url"

	"andon/internal/wire"
)

// ollamaPort is the port on which Ollama listens by default.
const ollamaPort = "11434"

// ServerName returns the setting server with its default; "" if the program behind the upstream is not known.
func (u *Upstream) ServerName() string {
	if base, err := url.Parse(u.BaseURL); u.Server == "" && err == nil && base.Port() == ollamaPort {
		return wire.Ollama
	}
	return u.Server
}

// Servers returns the self-hosted servers that the upstream may be. No hosted provider has an address without TLS.
func (u *Upstream) Servers() wire.ServerSet {
	if name := u.ServerName(); name != "" {
		return wire.ServerNamed(name)
	}
	if base, err := url.Parse(u.BaseURL); err == nil && base.Scheme == "http" && !u.ChatOnly {
		return wire.OnLlamaCpp | wire.OnOllama | wire.OnVLLM | wire.OnSGLang
	}
	return 0
}
