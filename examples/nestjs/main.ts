/** Renders reports in the background. Start it several times: each report is rendered once, and the schedule fires once. */
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ReportsController } from './reports.controller.ts';
import { ReportsQueue } from './reports.queue.ts';
import { ReportsWorker } from './reports.worker.ts';

@Module({ controllers: [ReportsController], providers: [ReportsQueue, ReportsWorker] })
class AppModule {}

const app = await NestFactory.create(AppModule, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
await app.listen(Number(process.env['PORT'] ?? 3000), 'localhost');
console.log(`listening at ${await app.getUrl()}`);
