//go:build real

package realtest

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// chatModel is small enough for two processors, and still answers simple questions.
const chatModel = "HuggingFaceTB/SmolLM2-135M-Instruct"

func ollamaProgram(t *testing.T) string { return condaProgram(t, "ollama", "ollama=0.24.*=cpu*") }

// startOllama starts Ollama with chatModel under the name "smol", and returns its address.
func startOllama(t *testing.T) string {
	t.Helper()
	models := filepath.Join(t.TempDir(), "models") // a copy, so that a test can add names
	if err := os.CopyFS(models, os.DirFS(filepath.Join(convertModel(t), "models"))); err != nil {
		t.Fatal(err)
	}
	address, _ := serveOllama(t, models)
	return address
}

func serveOllama(t *testing.T, models string) (address string, server *process) {
	t.Helper()
	address, home := freeAddress(t), t.TempDir()
	server = startProcess(t, home, []string{"HOME=" + home, "OLLAMA_HOST=" + address, "OLLAMA_MODELS=" + models}, ollamaProgram(t), "serve")
	server.awaitReady(t, "http://"+address+"/api/version")
	return address, server
}

// runOllama runs a command of Ollama's own client against an address, and returns its output.
func runOllama(t *testing.T, address string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), ollamaProgram(t), args...)
	cmd.Env = append(append(os.Environ(), noTelemetry...), "HOME="+t.TempDir(), "OLLAMA_HOST="+address)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("ollama %q: %v\n%s", args, err, lastLines(string(out), 5))
	}
	return string(out)
}

// convertModel has Ollama convert chatModel. The folder that it returns has Ollama's store "models", and the same
// weights as smol.gguf.
func convertModel(t *testing.T) string {
	t.Helper()
	return installOnce(t, "smol", chatModel+" q8_0", func(dir string) {
		modelfile := filepath.Join(t.TempDir(), "Modelfile")
		writeFile(t, modelfile, "FROM "+huggingFaceModel(t, chatModel)+"\n")
		address, server := serveOllama(t, filepath.Join(dir, "models"))
		defer server.kill()
		runOllama(t, address, "create", "smol", "--file", modelfile, "--quantize", "q8_0")
		weights := regexp.MustCompile(`(?m)^FROM (.+)$`).FindStringSubmatch(runOllama(t, address, "show", "smol", "--modelfile"))
		if weights == nil {
			t.Fatal("Could not install the model, because Ollama does not name the file with its weights.")
		}
		if err := os.Link(weights[1], filepath.Join(dir, "smol.gguf")); err != nil {
			t.Fatal(err)
		}
	})
}

// startLlama starts llama.cpp's server with chatModel and additional flags, and returns its address.
func startLlama(t *testing.T, flags ...string) string {
	t.Helper()
	address, _ := serveLlama(t, flags...)
	return address
}

// findLlama installs llama.cpp's server, and returns its path.
func findLlama(t *testing.T) string {
	t.Helper()
	return condaProgram(t, "llama-server", "llama.cpp=9222=cpu*")
}

func serveLlama(t *testing.T, flags ...string) (address string, server *process) {
	t.Helper()
	program := findLlama(t)
	address = freeAddress(t)
	host, port, _ := net.SplitHostPort(address)
	flags = append([]string{"--model", filepath.Join(convertModel(t), "smol.gguf"), "--host", host, "--port", port,
		"--offline", "--no-ui", "--threads", "1"}, flags...)
	server = startProcess(t, t.TempDir(), nil, program, flags...)
	server.awaitReady(t, "http://"+address+"/health")
	return address, server
}
