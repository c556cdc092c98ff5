package wires

import (
	"net/http"

	"andon/internal/wire"
	"andon/order"
)

// tierHeaders name a service tier outside of the body, in canonical form. Bedrock uses its headers in both
// directions, Vertex AI in requests, and the Gemini API in responses.
var tierHeaders = [...]string{"X-Amzn-Bedrock-Service-Tier", "X-Amzn-Bedrock-Performanceconfig-Latency",
	"X-Vertex-Ai-Llm-Shared-Request-Type", "X-Gemini-Service-Tier"}

// FindTier returns the service tier that the headers of a request or a response name, or "".
func FindTier(header http.Header) (tier string) {
	for _, name := range tierHeaders {
		for _, value := range header[name] {
			tier = wire.ChooseTier(tier, order.NormalizeTier(value))
		}
	}
	return tier
}
