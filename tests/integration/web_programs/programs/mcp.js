// The MCP SDK over streamable HTTP. The server issues the id of each session, and its tool streams progress before the result.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { NodeStreamableHTTPServerTransport } from '@modelcontextprotocol/node';
import { McpServer } from '@modelcontextprotocol/server';

const STEPS = [1, 2, 3];

export function serve(server, silo) {
  const sessions = new Map();

  async function openSession() {
    const tools = new McpServer({ name: silo, version: '1' });
    tools.registerTool('where', {}, async ({ mcpReq: { _meta: { progressToken }, notify } }) => {
      for (const progress of STEPS) {
        await notify({ method: 'notifications/progress', params: { progressToken, progress } });
        await sleep(200);
      }
      return { content: [{ type: 'text', text: silo }] };
    });
    const transport = new NodeStreamableHTTPServerTransport({ sessionIdGenerator: randomUUID, onsessioninitialized: id => sessions.set(id, transport) });
    await tools.connect(transport);
    return transport;
  }

  server.on('request', async (request, response) => {
    const id = request.headers['mcp-session-id'];
    const transport = id ? sessions.get(id) : await openSession();
    if (transport) await transport.handleRequest(request, response);
    else response.writeHead(404).end(`${silo} has no such session`);
  });
}

export async function join(address) {
  const client = new Client({ name: 'user', version: '1' });
  const transport = new StreamableHTTPClientTransport(new URL(`http://${address}/mcp`));
  await client.connect(transport);
  return {
    async act() {
      const steps = [];
      const result = await client.callTool({ name: 'where' }, { onprogress: ({ progress }) => steps.push(progress) });
      assert.deepEqual(steps, STEPS);
      return result.content[0].text;
    },
    leave: () => transport.terminateSession().finally(() => client.close()),
  };
}
