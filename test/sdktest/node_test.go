//go:build slow

package sdktest

import "testing"

func TestProviderNode(t *testing.T) {
	RunNode(t, Target{URL: provider(t).URL(), Key: "any", Model: "sim-large"})
}

func TestGatewayNode(t *testing.T) {
	f := newFront(t)
	RunNode(t, f.Target)
	f.await(t, 0, 0)
}

func TestGatewayCutNode(t *testing.T) {
	f := newFront(t)
	CutNode(t, f.Target, func(streams, plain int) Refusal { return f.stop(t, streams, plain) })
	f.await(t, 0, 0)
}

// The npm SDKs raise their own exception for a refusal, without a retry.
func TestGatewayRefusesNode(t *testing.T) {
	f := newFront(t, `{"kind":"access","params":{"mode":"block"},"scope":{"orgs":["acme"]},"reason":"drill"}`)
	RefusedNode(t, f.Target, Refusal{Status: 403, Correction: "c-1"})
}

func startNodeClouds(t *testing.T) cloudSender {
	return startCloudScript(t, folder(t, "node"), "node", "clouds.mjs")
}

func TestCloudsProviderNode(t *testing.T) {
	needNode(t)
	checkCloudSimulator(t, startNodeClouds)
}

func TestCloudsGatewayNode(t *testing.T) {
	needNode(t)
	checkCloudGateway(t, startNodeClouds)
}
