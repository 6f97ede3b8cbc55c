// Uses the clients for Node. The first argument names the client; test_clients.py describes the others.
const readline = require('node:readline');

const [name, mode, agent, token, given] = process.argv.slice(2);
const port = Number(given);
const ip = '127.0.0.1';
const obey = commands => readline.createInterface({ input: process.stdin }).on('line', line => commands[line]());

function zookeeper() {
  const library = require('node-zookeeper-client');
  const client = library.createClient(agent, { sessionTimeout: 10000 });
  client.addAuthInfo('digest', Buffer.from(`any:${token}`));
  client.connect();
  if (mode === 'register') {
    const path = `/services/web/${port}`;
    const report = error => error && console.log(error);
    client.mkdirp('/services/web', () => {
      client.create(path, Buffer.from(`${ip}:${port}`), library.CreateMode.EPHEMERAL, report);
    });
    obey({ change: () => client.setData(path, Buffer.from(`${ip}:${port + 10}`), report), end: () => client.close() });
    return;
  }
  const read = child => new Promise(done => {
    client.getData(`/services/web/${child}`, list, (_error, data) => done(String(data ?? '')));
  });
  const list = () => client.getChildren('/services/web', list, async (error, children) => {
    if (error) setTimeout(list, 200);
    else console.log('sees', ...(await Promise.all(children.map(read))));
  });
  list();
}

async function nacos() {
  const { NacosNamingClient } = require('nacos');
  const logger = { info() {}, debug() {}, warn: console.warn, error: console.error };
  const client = new NacosNamingClient({ logger, serverList: agent, username: 'any', password: token });
  await client.ready();
  if (mode === 'watch') {
    const healthy = hosts => hosts.filter(host => host.healthy).map(host => `${host.ip}:${host.port}`);
    client.subscribe('web', hosts => console.log('sees', ...healthy(hosts)));
    return;
  }
  const ports = [port];
  const register = () => client.registerInstance('web', { ip, port: ports.at(-1) });
  const end = () => client.deregisterInstance('web', { ip, port: ports.shift() });
  await register();
  obey({ change: () => ports.push(port + 10) && register().then(end), end });
}

({ zookeeper, nacos })[name]();
