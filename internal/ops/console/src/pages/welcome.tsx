import { curl, remoteWrite } from '../commands';
import { Copy } from '../parts/controls';
import { Icon } from '../parts/icon';
import { sender } from '../tenant';

/** Welcome is the overview of a cluster without samples: how to send some. */
export function Welcome({ nodes }: { nodes: string }) {
  const api = new URL('../api/v1/', location.href);
  return (
    <>
      <div class="verdict">
        <Icon kind="good" />
        <div>
          <h1>Ready for the first samples</h1>
          <p class="lead">{nodes} Nothing has been written yet.</p>
        </div>
      </div>
      {sender.value?.user && (
        <section>
          <h2>Create a token for writing</h2>
          <p class="lead">
            Put its secret into the file quorate-token.txt for Prometheus. Give it to curl as the password.
            With <code>{`--selector='{namespace="shop"}'`}</code>, a token writes only matching series.
          </p>
          <Copy text="quorate ctl tokens create prometheus --scopes=write --all-tenants" />
        </section>
      )}
      <section>
        <h2>Let a Prometheus write here</h2>
        <p class="lead">Add this to its configuration and reload it. Its samples can be queried after the next scrape.</p>
        <Copy text={remoteWrite(new URL('write', api))} />
      </section>
      <section>
        <h2>Or write a single sample</h2>
        <Copy text={curl(new URL('import/prometheus', api), 'room_celsius{room="2.01"} 21.5')} />
      </section>
    </>
  );
}
