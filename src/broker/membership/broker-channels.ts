import { SluiceError } from '../../base/errors.ts';
import type { BrokerId } from '../../base/units.ts';
import type { Channel } from '../../network/channel.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../protocol/schema.ts';

/** Sends requests to other brokers. Opens one channel per broker, on first use. */
export class BrokerChannels {
  readonly #open: (brokerId: BrokerId) => Promise<Channel>;
  readonly #channels = new Map<BrokerId, Promise<Channel>>();
  #isClosed = false;

  constructor(dependencies: { readonly openChannel: (brokerId: BrokerId) => Promise<Channel> }) {
    this.#open = dependencies.openChannel;
  }

  /** Rejects with an error of the channel. The broker may have executed the request then. */
  async request<Req extends Fields, Res extends Fields>(
    brokerId: BrokerId,
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
  ): Promise<DecodedFields<Res>> {
    const channel = await this.#channelTo(brokerId);
    return channel.request(api, version, body);
  }

  async #channelTo(brokerId: BrokerId): Promise<Channel> {
    if (this.#isClosed) throw new SluiceError('CHANNEL_CLOSED', 'the broker is stopping');
    let opening = this.#channels.get(brokerId);
    if (opening === undefined) {
      opening = this.#open(brokerId);
      this.#channels.set(brokerId, opening);
      const forget = (): void => {
        if (this.#channels.get(brokerId) === opening) this.#channels.delete(brokerId);
      };
      opening.then((channel) => channel.onClose(forget), forget);
    }
    return opening;
  }

  close(): void {
    this.#isClosed = true;
    for (const opening of this.#channels.values()) opening.then((channel) => channel.close()).catch(() => undefined);
    this.#channels.clear();
  }
}
