export declare class Stream<Item> implements AsyncIterableIterator<Item> {
    #private;
    next(): Promise<IteratorResult<Item, undefined>>;
    return(): Promise<IteratorResult<Item, undefined>>;
    toArray(): Promise<Item[]>;
    close(): void;
    [Symbol.asyncIterator](): this;
    [Symbol.dispose](): void;
}
