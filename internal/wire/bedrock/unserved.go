package bedrock

import (
	"strings"

	"andon/internal/wire/route"
)

// WhyUnserved completes the sentence "This gateway does not serve the route, because ..." for a route of Bedrock that
// stays refused. It returns "" for any other path.
func WhyUnserved(escapedPath string) string {
	if id, ok := strings.CutPrefix(escapedPath, root); ok {
		if id, _ = route.Decode(id); IsChosenByAWS(id) {
			return "AWS chooses the model of a prompt router or a stored prompt, so the gateway cannot tell which " +
				"restrictions apply. Name the model itself"
		}
		if strings.HasSuffix(escapedPath, "/invoke-with-bidirectional-stream") {
			return "the gateway could not end a bidirectional stream. Use ConverseStream instead"
		}
		return ""
	}
	switch first, _, _ := strings.Cut(strings.TrimPrefix(escapedPath, "/"), "/"); first {
	case "async-invoke", "model-invocation-job", "model-invocation-jobs":
		return "the gateway could not end a job that runs at AWS. Use Converse or InvokeModel for each request"
	case "flows", "knowledgebases", "retrieveAndGenerate", "retrieveAndGenerateStream", "runtimes":
		return whyNoAgents
	case "agents":
		if strings.Contains(escapedPath, "/agentAliases/") {
			return whyNoAgents
		}
	case "guardrail", "foundation-models", "inference-profiles":
		return "it does not run one of the gateway's models. Send it directly to AWS"
	}
	return ""
}

const whyNoAgents = "it runs models at AWS, where the gateway can neither check nor stop their requests. " +
	"Run the agent yourself, and use Converse for its requests"
