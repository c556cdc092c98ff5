// Sends each prompt of the command line with each official SDK, all at once, and prints the results as check.mjs does.
import OpenAI from 'openai';
import Anthropic from '@anthropic-ai/sdk';
import { GoogleGenAI } from '@google/genai';

const { BASE_URL, KEY: apiKey, MODEL: model } = process.env;
const openai = new OpenAI({ baseURL: BASE_URL + '/v1', apiKey });
const anthropic = new Anthropic({ baseURL: BASE_URL, apiKey, authToken: null });
const google = new GoogleGenAI({ apiKey, httpOptions: { baseUrl: BASE_URL } });
const ask = (content) => ({ model, max_tokens: 1000, messages: [{ role: 'user', content }] });

const clients = {
  chat: async (text) => (await openai.chat.completions.stream(ask(text)).finalMessage()).tool_calls[0].function.arguments,
  responses: async (input) => (await openai.responses.stream({ model, input }).finalResponse()).output.at(-1).arguments,
  messages: async (text) => (await anthropic.messages.stream(ask(text)).finalMessage()).content.at(-1).input,
  gemini: async (contents) => (await google.models.generateContentStream({ model, contents })).next(),
  plain: (text) => openai.chat.completions.create(ask(text)),
};

await Promise.all(Object.entries(clients).flatMap(([name, call]) => process.argv.slice(2).map(async (text) => {
  const seen = { check: `${name} ${text}` };
  try {
    seen.arguments = JSON.stringify(await call(text));
  } catch (e) {
    seen.failed = { classes: [], message: String(e.message) };
    for (let p = Object.getPrototypeOf(e); p; p = Object.getPrototypeOf(p)) seen.failed.classes.push(p.constructor.name);
  }
  console.log(JSON.stringify(seen));
})));
console.log(JSON.stringify({ done: 'held' }));
