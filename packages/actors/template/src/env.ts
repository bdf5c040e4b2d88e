// The settings, from environment variables. README.md explains them.
import { z } from 'zod'

export const isDevelopment = process.env.NODE_ENV === 'development'

const secret = z
  .string('Set it to a random text: openssl rand -hex 32')
  .refine(text => isDevelopment || !text.startsWith('development-only'), 'This value is public. Choose your own.')

const settings = z
  .object({
    APP_URL: z.url({ protocol: /^https?$/, error: 'Set it to the address that users open: https://shop.example' }),
    PORT: z.coerce.number().default(3000),
    PROXIES: z.coerce.number().int().min(0).default(0),
    AUTH_SECRET: secret.min(32),
    DASHBOARD_TOKEN: secret.min(16).optional(),
    DATABASE_URL: z.string().optional(),
  })
  .safeParse(process.env)

if (!settings.success) {
  console.error(`The server cannot start with these environment variables:\n${z.prettifyError(settings.error)}`)
  process.exit(1)
}
export const env = settings.data
