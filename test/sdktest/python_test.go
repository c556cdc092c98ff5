//go:build gosdk

package sdktest

import "testing"

// Most callers use Python.
func TestGatewayPython(t *testing.T) {
	f := newFront(t)
	RunPython(t, f.Target, func(streams, plain int) Refusal { return f.stop(t, streams, plain) }, func() int { return f.requests(t) })
	f.await(t, 0, 0)
}

// installPythonClouds installs the clients before a test changes the environment, which pip needs.
func installPythonClouds(t *testing.T) cloudLanguage {
	interpreter := python(t)
	return func(t *testing.T) cloudSender {
		return startCloudScript(t, folder(t, "python"), interpreter, "clouds.py")
	}
}

func TestCloudsProviderPython(t *testing.T) { checkCloudSimulator(t, installPythonClouds(t)) }

func TestCloudsGatewayPython(t *testing.T) { checkCloudGateway(t, installPythonClouds(t)) }
