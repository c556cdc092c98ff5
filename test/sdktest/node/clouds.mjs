// Sends requests with the npm clients of Bedrock and Vertex AI, and judges nothing. Its input and
// output are those of ../python/clouds.py.
import net from 'node:net';
import { createInterface } from 'node:readline';
import { BedrockRuntime } from '@aws-sdk/client-bedrock-runtime';
import { AnthropicBedrock } from '@anthropic-ai/bedrock-sdk';
import { AnthropicVertex } from '@anthropic-ai/vertex-sdk';
import { GoogleGenAI } from '@google/genai';

const { BASE_URL, KEY } = process.env;

// Ends the script before a client contacts anything but BASE_URL, such as a metadata service.
const connect = net.Socket.prototype.connect;
net.Socket.prototype.connect = function (...args) {
  const { host, port } = args.flat()[0];
  if (`${host}:${port}` !== new URL(BASE_URL).host) {
    console.error('A client tried to contact', host, port);
    process.exit(1); // a client would catch an exception
  }
  return connect.apply(this, args);
};

const bedrock = new BedrockRuntime();
const gemini = new GoogleGenAI({ vertexai: true, apiKey: KEY, httpOptions: { baseUrl: BASE_URL } });
// With accessToken alone, Anthropic's client would still look for Google credentials.
const authClient = { getRequestHeaders: async () => new Headers({ authorization: `Bearer ${KEY}` }) };

async function* converse({ model, prompt, stream }) {
  const request = { modelId: model, messages: [{ role: 'user', content: [{ text: prompt }] }] };
  if (!stream) return yield (await bedrock.converse(request)).output.message.content[0].text;
  for await (const event of (await bedrock.converseStream(request)).stream) yield event.contentBlockDelta?.delta.text;
}

async function* invoke({ model, prompt, stream }) {
  const body = JSON.stringify({ anthropic_version: 'bedrock-2023-05-31', max_tokens: 4000, messages: [{ role: 'user', content: prompt }] });
  const request = { modelId: model, contentType: 'application/json', body };
  const parse = (bytes) => JSON.parse(new TextDecoder().decode(bytes));
  if (!stream) return yield parse((await bedrock.invokeModel(request)).body).content[0].text;
  for await (const event of (await bedrock.invokeModelWithResponseStream(request)).body) yield parse(event.chunk.bytes).delta?.text;
}

const messagesWith = (client) =>
  async function* ({ model, prompt, stream }) {
    const response = await client.messages.create({ model, max_tokens: 4000, messages: [{ role: 'user', content: prompt }], stream });
    if (!stream) return yield response.content[0].text;
    for await (const event of response) yield event.delta?.text;
  };

async function* generate({ model, prompt, stream }) {
  if (!stream) return yield (await gemini.models.generateContent({ model, contents: prompt })).text;
  for await (const chunk of await gemini.models.generateContentStream({ model, contents: prompt })) yield chunk.text;
}

const clients = {
  'aws converse': converse,
  'aws invoke': invoke,
  'anthropic bedrock': messagesWith(new AnthropicBedrock()),
  'anthropic vertex': messagesWith(new AnthropicVertex({ authClient })),
  'genai vertex': generate,
};

const printLine = (value) => process.stdout.write(JSON.stringify(value) + '\n');

function describe(e) {
  const classes = [];
  for (let p = Object.getPrototypeOf(e); p !== Object.prototype; p = Object.getPrototypeOf(p)) classes.push(p.constructor.name);
  return { classes, status: e.$metadata?.httpStatusCode ?? e.status, code: e.$fault ? e.name : '', message: e.message };
}

async function run(request) {
  const seen = { check: request.check, text: '', events: 0 };
  try {
    for await (const text of clients[request.client](request)) {
      if (text && !seen.text) printLine({ check: request.check, began: true });
      seen.events++;
      seen.text += text ?? '';
    }
  } catch (e) {
    seen.failed = describe(e);
  }
  printLine(seen);
}

for await (const line of createInterface({ input: process.stdin })) run(JSON.parse(line));
