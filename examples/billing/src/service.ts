/** What the service does, whichever client it uses. It takes orders, charges for them, and sends them to the warehouse. */

export interface Order {
  readonly id: string;
  readonly cents: number;
}

export interface Service {
  /** Resolves when the customer may be told that the order is placed. */
  placeOrder(order: Order): Promise<void>;
  stop(): Promise<void>;
}

/** Stands for a database, so it outlives the service. */
export class Ledger {
  readonly charges: Order[] = [];

  has(orderId: string): boolean {
    return this.charges.some(({ id }) => id === orderId);
  }

  charge(order: Order): void {
    this.charges.push(order);
  }
}
