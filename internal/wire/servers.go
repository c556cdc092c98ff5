package wire

import "slices"

// The values of an upstream's setting `server`.
const (
	LlamaCpp = "llama.cpp"
	Ollama   = "ollama"
	VLLM     = "vllm"
	SGLang   = "sglang"
)

// Servers lists the self-hosted servers whose own routes Andon knows, in the order of their bits in a ServerSet.
var Servers = []string{LlamaCpp, Ollama, VLLM, SGLang}

// ServerSet is a set of self-hosted servers. For a route it holds the servers that have the route, and for an upstream
// the servers that it may be. It is empty for the routes of hosted providers, and for these providers.
type ServerSet uint8

// The sets with one server.
const (
	OnLlamaCpp ServerSet = 1 << iota
	OnOllama
	OnVLLM
	OnSGLang
)

// ServerNamed returns the set with only the named server. It is empty for an unknown name.
func ServerNamed(name string) ServerSet {
	if i := slices.Index(Servers, name); i >= 0 {
		return 1 << i
	}
	return 0
}

// Offers reports whether an upstream that may be one of the servers in s has a route that needs one of needed.
func (s ServerSet) Offers(needed ServerSet) bool { return needed == 0 || s&needed != 0 }

// Names returns the names of the servers in s.
func (s ServerSet) Names() []string {
	return slices.DeleteFunc(slices.Clone(Servers), func(name string) bool { return s&ServerNamed(name) == 0 })
}
